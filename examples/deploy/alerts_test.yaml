# Tests of which alerts fire, and which do not: promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster is silent
    interval: 1m
    input_series:
      - {series: 'up{job="parlor", instance="n1"}', values: 1x2000}
      - {series: 'parlor_http_ready{job="parlor", instance="n1"}', values: 1x2000}
      - {series: 'parlor_cluster_quorate{job="parlor", instance="n1"}', values: 1x2000}
      - {series: 'parlor_cluster_room_members{job="parlor", instance="n1"}', values: 3x2000}
      - {series: 'parlor_cluster_replicas{job="parlor", instance="n1"}', values: 3x2000}
      - {series: 'parlor_cluster_rings_unretired{job="parlor", instance="n1"}', values: 1x2000}
      - {series: 'parlor_cluster_node_absent{job="parlor", instance="n1", peer="n1", state="present"}', values: 0x2000}
      - {series: 'parlor_cluster_node_absent{job="parlor", instance="n1", peer="n4", state="stopped"}', values: 1x2000}
      - {series: 'parlor_cluster_rooms_waiting{job="parlor", instance="n1"}', values: 0x2000}
      - {series: 'parlor_cluster_seats_vacant{job="parlor", instance="n1"}', values: 1x10 0x1990}
      - {series: 'parlor_rooms_copies_refused_total{job="parlor", instance="n1"}', values: 4x2000}
      - {series: 'parlor_remote_messages_relayed_total{job="parlor", instance="n1"}', values: 7x2000}
      - {series: 'parlor_store_disk_size_bytes{job="parlor", instance="n1"}', values: 100x2000}
      - {series: 'parlor_store_disk_free_bytes{job="parlor", instance="n1"}', values: 50x2000}
      - {series: 'parlor_store_damaged_tables{job="parlor", instance="n1"}', values: 0x2000}
      - {series: 'parlor_store_blocked_seconds{job="parlor", instance="n1"}', values: 1x2000}
      - {series: 'parlor_commit_seconds_sum{job="parlor", instance="n1"}', values: 0+1x2000}
      - {series: 'parlor_commit_seconds_count{job="parlor", instance="n1"}', values: 0+600x2000}
      - {series: 'parlor_sinks_dropped_total{job="parlor", instance="n1", sink="hooks"}', values: 3x2000}
      - {series: 'parlor_replica_no_memory_total{job="parlor", instance="n1"}', values: 2x2000}
      - {series: 'parlor_http_streams{job="parlor", instance="n1"}', values: 500x2000}
      - {series: 'parlor_http_connections{job="parlor", instance="n1"}', values: 100x2000}
      - {series: 'parlor_http_connections_limit{job="parlor", instance="n1"}', values: 1000x2000}
      - {series: 'parlor_certificate_expiry_timestamp_seconds{job="parlor", instance="n1", use="cluster"}', values: 31536000x2000}
      - {series: 'parlor_build_info{job="parlor", instance="n1", version="v1"}', values: 1x2000}
    promql_expr_test:
      - {expr: 'count(ALERTS)', eval_time: 30h, exp_samples: []}

  - name: each kind of trouble raises its alert
    interval: 1m
    input_series:
      - {series: 'up{job="parlor", instance="n1"}', values: 0x2000}
      - {series: 'parlor_http_ready{job="parlor", instance="n1"}', values: 0x2000}
      - {series: 'parlor_cluster_quorate{job="parlor", instance="n1"}', values: 0x2000}
      - {series: 'parlor_cluster_room_members{job="parlor", instance="n1"}', values: 2x2000}
      - {series: 'parlor_cluster_replicas{job="parlor", instance="n1"}', values: 3x2000}
      - {series: 'parlor_cluster_rings_unretired{job="parlor", instance="n1"}', values: 2x2000}
      - {series: 'parlor_cluster_node_absent{job="parlor", instance="n1", peer="n3", state="failed"}', values: 1x2000}
      - {series: 'parlor_cluster_node_absent{job="parlor", instance="n1", peer="n4", state="awaited"}', values: 1x2000}
      - {series: 'parlor_cluster_node_absent{job="parlor", instance="n1", peer="n5", state="awaited"}', values: 1x2000}
      - {series: 'parlor_cluster_rooms_waiting{job="parlor", instance="n1"}', values: 26x2000}
      - {series: 'parlor_cluster_seats_vacant{job="parlor", instance="n1"}', values: 1x2000}
      - {series: 'parlor_certificate_expiry_timestamp_seconds{job="parlor", instance="n1", use="https"}', values: 600x2000}
      - {series: 'parlor_remote_messages_relayed_total{job="parlor", instance="n1"}', values: 0+7x2000}
      - {series: 'parlor_store_disk_size_bytes{job="parlor", instance="n1"}', values: 100x2000}
      - {series: 'parlor_store_disk_free_bytes{job="parlor", instance="n1"}', values: 9x2000}
      - {series: 'parlor_store_damaged_tables{job="parlor", instance="n1"}', values: 1x2000}
      - {series: 'parlor_store_blocked_seconds{job="parlor", instance="n1"}', values: 0+60x2000}
      - {series: 'parlor_commit_seconds_sum{job="parlor", instance="n1"}', values: 0+30x2000}
      - {series: 'parlor_commit_seconds_count{job="parlor", instance="n1"}', values: 0+60x2000}
      - {series: 'parlor_sinks_dropped_total{job="parlor", instance="n1", sink="hooks"}', values: 0+3x2000}
      - {series: 'parlor_replica_no_memory_total{job="parlor", instance="n1"}', values: 0+2x2000}
      - {series: 'parlor_http_streams{job="parlor", instance="n1"}', values: 850x2000}
      - {series: 'parlor_http_connections{job="parlor", instance="n1"}', values: 100x2000}
      - {series: 'parlor_http_connections_limit{job="parlor", instance="n1"}', values: 1000x2000}
      - {series: 'parlor_certificate_expiry_timestamp_seconds{job="parlor", instance="n1", use="cluster"}', values: 800000x2000}
      - {series: 'parlor_build_info{job="parlor", instance="n1", version="v1"}', values: 1x2000}
      - {series: 'parlor_build_info{job="parlor", instance="n2", version="v2"}', values: 1x2000}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30h
        exp_samples:
          - {labels: '{alertname="ParlorNodeDown"}', value: 1}
          - {labels: '{alertname="ParlorNodeNotReady"}', value: 1}
          - {labels: '{alertname="ParlorNoQuorum"}', value: 1}
          - {labels: '{alertname="ParlorRoomsWait"}', value: 2}
          - {labels: '{alertname="ParlorNodeAbsent"}', value: 1}
          - {labels: '{alertname="ParlorRoomsNotCopied"}', value: 1}
          - {labels: '{alertname="ParlorCertificateExpired"}', value: 1}
          - {labels: '{alertname="ParlorReplicasMissing"}', value: 1}
          - {labels: '{alertname="ParlorHandoverStuck"}', value: 1}
          - {labels: '{alertname="ParlorLinkBroken"}', value: 1}
          - {labels: '{alertname="ParlorDiskFull"}', value: 1}
          - {labels: '{alertname="ParlorDiskSlow"}', value: 1}
          - {labels: '{alertname="ParlorStoreDamaged"}', value: 1}
          - {labels: '{alertname="ParlorWritesBlocked"}', value: 1}
          - {labels: '{alertname="ParlorDeliveriesDropped"}', value: 1}
          - {labels: '{alertname="ParlorMemoryFull"}', value: 1}
          - {labels: '{alertname="ParlorStreamsAtLimit"}', value: 1}
          - {labels: '{alertname="ParlorCertificateExpires"}', value: 1}
          - {labels: '{alertname="ParlorVersionsDiffer"}', value: 1}

  - name: a restart in an update wakes nobody
    interval: 1m
    input_series:
      - {series: 'up{job="parlor", instance="n1"}', values: 1x9 0 1x90}
      - {series: 'parlor_http_ready{job="parlor", instance="n1"}', values: 1x9 _ 0x2 1x90}
      - {series: 'parlor_cluster_room_members{job="parlor", instance="n2"}', values: 3x9 2x3 3x90}
      - {series: 'parlor_cluster_replicas{job="parlor", instance="n2"}', values: 3x100}
      - {series: 'parlor_cluster_rings_unretired{job="parlor", instance="n2"}', values: 1x9 2x3 1x90}
    promql_expr_test:
      - {expr: 'count(count_over_time(ALERTS{alertstate="firing"}[1h]))', eval_time: 60m, exp_samples: []}
