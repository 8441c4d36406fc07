# Alert rules for Prometheus. It must read the admin address of each node, in a job whose name begins with
# parlor. Each alert says what to do.
groups:
  - name: parlor
    rules:
      - alert: ParlorNodeDown
        expr: up{job=~"parlor.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          action: >-
            Look at the last lines of its log and start it. If its machine or its disk is lost, start a new node to
            replace it. Do not stop another node until this one is ready again.

      - alert: ParlorNodeNotReady
        expr: parlor_http_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but is not ready for clients."
          action: >-
            GET /ready at its admin address says why. A node that copies its rooms only needs time. Do not stop
            another node until it is ready.

      - alert: ParlorNoQuorum
        expr: parlor_cluster_quorate == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not in contact with most nodes. It accepts no messages."
          action: >-
            Start the nodes that are down. If all of them run, check the network between them: the port of --cluster
            (UDP and TCP) and the two ports after it (TCP). If most nodes are lost, see "Problems that you have to solve"
            in cluster/README.md.

      - alert: ParlorRoomsWait
        expr: >-
          max by (job, peer) (parlor_cluster_node_absent{state="awaited"})
          * on (job) group_left max by (job) (parlor_cluster_rooms_waiting)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Rooms wait for node {{ $labels.peer }}. In all, {{ $value }} rooms are known to wait for absent nodes."
          action: >-
            Start the absent nodes, and nothing is lost. The rooms wait however long it takes. If the disks are lost,
            "parlor members give-up" says what that costs, and can let the rooms continue.

      - alert: ParlorNodeAbsent
        expr: max by (job, peer) (parlor_cluster_node_absent{state="failed"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} has failed and has not returned. No room waits for it."
          action: >-
            Start it. If it will not return, remove it with "parlor members give-up".

      - alert: ParlorRoomsNotCopied
        expr: max by (job) (parlor_cluster_seats_vacant) > 0 or sum by (job) (increase(parlor_rooms_copies_refused_total[10m])) > 0
        for: 30m                       # longer than --replace-after
        labels: {severity: warning}
        annotations:
          summary: "Some rooms have had fewer replicas than they should for half an hour."
          action: >-
            "parlor members" shows which node is absent or still copies its rooms. If the log says that disk space is
            short, start that node, add a node, or free some space.

      - alert: ParlorReplicasMissing
        expr: parlor_cluster_room_members < parlor_cluster_replicas
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Rooms have fewer replicas than they should, because only {{ $value }} nodes store rooms."
          action: >-
            "parlor members" shows which node is missing or still copies its rooms. Start it, or start a new one.
            If the cluster should stay so small, give the missing nodes up, and set --replicas to the number of nodes
            on all of them.

      - alert: ParlorHandoverStuck
        expr: parlor_cluster_rings_unretired > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Rooms have been moving to other nodes for half an hour."
          action: >-
            "parlor members" shows which node still has rooms to hand over, and its log says why. Do not stop a node
            until this is over.

      - alert: ParlorLinkBroken
        expr: increase(parlor_remote_messages_relayed_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} relays messages between two other nodes that can't reach each other."
          action: >-
            The log and "parlor members" show which ones. Allow TCP between them, in both directions, to the second
            port after that of --cluster. Until then, they depend on {{ $labels.instance }}.

      - alert: ParlorDiskFull
        expr: parlor_store_disk_free_bytes < 0.1 * parlor_store_disk_size_bytes
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B left."
          action: >-
            Make the disk larger or delete other files there, none in the data directory. A node whose disk is full
            stops, and other nodes take over its rooms.

      - alert: ParlorDiskSlow
        expr: rate(parlor_commit_seconds_sum[5m]) > 0.1 * rate(parlor_commit_seconds_count[5m])
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} takes more than 0.1 s for a write."
          action: >-
            Look for other programs that write to the disk (iostat -x 5), and for errors of the disk in the kernel's
            log. Every publish waits for the disks of most replicas.

      - alert: ParlorStoreDamaged
        expr: parlor_store_damaged_tables > 0
        labels: {severity: critical}
        annotations:
          summary: "A table in the data directory of {{ $labels.instance }} is damaged."
          action: >-
            In a cluster whose other nodes work, stop this node, empty its data directory and start it. A single server
            needs a backup: see "A damaged store" in persistence/space.md. Check the disk and the memory of the machine.

      - alert: ParlorWritesBlocked
        expr: parlor_store_blocked_seconds > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has not been able to write for {{ $value | humanizeDuration }}."
          action: >-
            Its log says why. If tables are merged too slowly, it returns by itself, but needs a faster disk or less load.
            If merging fails, replace the disk. Other nodes have its rooms meanwhile.

      - alert: ParlorDeliveriesDropped
        expr: increase(parlor_sinks_dropped_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} dropped {{ $value | humanize }} records for
            {{ if eq $labels.sink "hooks" }}the webhook{{ else }}Kafka{{ end }}.
          action: >-
            They will not be delivered. Check whether the receiver answers, and look for errors in the log.
            --sink-bytes is the maximum size of the queue.

      - alert: ParlorMemoryFull
        expr: increase(parlor_replica_no_memory_total[5m]) > 0 or increase(parlor_memory_refused_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has too little memory for its rooms and streams."
          action: >-
            It refuses new streams, new rooms and large requests. Give the nodes more memory, add a node,
            or shorten --idle or --history.

      - alert: ParlorStreamsAtLimit
        expr: parlor_http_streams + parlor_http_connections > 0.9 * parlor_http_connections_limit
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize }} connections, more than 90 % of its limit."
          action: >-
            Beyond the limit, new connections are closed at once. Raise --max-connections and the limit of open files
            (LimitNOFILE), or add a node.

      - alert: ParlorCertificateExpires
        expr: parlor_certificate_expiry_timestamp_seconds - time() > 0 < 10 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          action: >-
            Write a new certificate to the same files. The node uses it within a minute, without a restart.
            "parlor cert" makes certificates for the cluster.

      - alert: ParlorCertificateExpired
        expr: time() - parlor_certificate_expiry_timestamp_seconds >= 0
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} expired {{ $value | humanizeDuration }} ago."
          action: >-
            New connections fail. Write a new certificate to the same files. The node uses it within a minute, without a
            restart. "parlor cert" makes certificates for the cluster.

      - alert: ParlorVersionsDiffer
        expr: count by (job) (count by (job, version) (parlor_build_info)) > 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "The nodes have run {{ $value }} different versions for a day."
          action: >-
            Finish the update: install the same version on all nodes, one after the other, each after the last one
            is ready.
