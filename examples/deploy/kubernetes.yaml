# Three nodes in Kubernetes 1.30 or later. Make the keys first (README.md), change the lines that end
# in "# yours", and then: kubectl apply -f kubernetes.yaml

apiVersion: v1
kind: Service
metadata:
  name: parlor-nodes
  labels: {app: parlor}
spec:
  clusterIP: None                      # no balancing: its name stands for the addresses of all pods
  publishNotReadyAddresses: true       # nodes have to meet before any can be ready
  selector: {app: parlor}
  ports:
    - {name: gossip-tcp, port: 7946, protocol: TCP}
    - {name: gossip-udp, port: 7946, protocol: UDP}
    - {name: ring, port: 7947, protocol: TCP}    # Raft
    - {name: rooms, port: 7948, protocol: TCP}
---
apiVersion: v1
kind: Service
metadata:
  name: parlor
  labels: {app: parlor}
spec:
  selector: {app: parlor}              # any ready node: each serves all rooms
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: parlor
spec:
  maxUnavailable: 1                    # a room needs two of its three replicas
  selector: {matchLabels: {app: parlor}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: parlor
spec:
  podSelector: {matchLabels: {app: parlor}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http}]            # from everywhere: clients need a token
    - from: [{podSelector: {matchLabels: {app: parlor}}}]  # the cluster's ports: from nodes only
      ports:
        - {port: 7946, protocol: TCP}
        - {port: 7946, protocol: UDP}
        - {port: 7947, protocol: TCP}
        - {port: 7948, protocol: TCP}
    - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
      ports: [{port: admin}]           # metrics and profiles: from this namespace
---
apiVersion: apps/v1
kind: StatefulSet                      # each pod keeps its name and its volume
metadata:
  name: parlor
  labels: {app: parlor}
spec:
  serviceName: parlor-nodes
  replicas: 3
  podManagementPolicy: Parallel        # the first pod is ready only when three have met
  minReadySeconds: 15                  # an update ends here if a new pod fails soon after it is ready
  selector: {matchLabels: {app: parlor}}
  template:
    metadata:
      labels: {app: parlor}
    spec:
      enableServiceLinks: false        # nothing here reads the variables that name services
      automountServiceAccountToken: false        # nodes do not use the API of Kubernetes
      terminationGracePeriodSeconds: 60          # 5 s of preStop, 15 s to hand over rooms, 15 s to close streams, and a reserve
      securityContext:
        runAsUser: 65534               # nobody, as in the image
        runAsGroup: 65534
        runAsNonRoot: true
        fsGroup: 65534                 # lets this user write to the volume and read the secrets
        fsGroupChangePolicy: OnRootMismatch      # does not look at all files at each start
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:               # two nodes on one machine would fail together
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: parlor}}
      topologySpreadConstraints:       # the same for zones, if there are any
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: parlor}}
      containers:
        - name: parlor
          image: parlor                # yours; with your registry and a version
          ports:
            - {name: http, containerPort: 8080}
            - {name: admin, containerPort: 8081}
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            # parlor-0, parlor-1, …: the name in the node's certificate.
            - {name: PARLOR_NODE, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # The replicas of a room lie in different zones. Without this label, the node has no zone (README.md).
            - {name: PARLOR_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            - {name: PARLOR_LISTEN, value: ":8080"}
            # Metrics and profiles, for which nobody needs a token: the policy above protects them.
            - {name: PARLOR_ADMIN, value: ":8081"}
            - {name: PARLOR_INSECURE_ADMIN, value: "true"}
            # Clients need a token that is signed with this key.
            - {name: PARLOR_JWT_KEY_FILE, value: /tokens/tokens.key}
            # The address may change with each start. The brackets are for IPv6; IPv4 may have them.
            - {name: PARLOR_CLUSTER, value: "[$(POD_IP)]:7946"}
            # The service above, whose name stands for all nodes.
            - {name: PARLOR_JOIN, value: "parlor-nodes:7946"}
            - {name: PARLOR_EXPECT, value: "3"}  # the cluster forms when all three have met
            - {name: PARLOR_CLUSTER_CERT, value: /keys/node.pem}
            - {name: PARLOR_CLUSTER_KEY, value: /keys/node-key.pem}
            - {name: PARLOR_CLUSTER_CA, value: /keys/ca.pem}
            - {name: PARLOR_GOSSIP_KEY_FILE, value: /keys/gossip.key}
            - {name: PARLOR_DATA, value: /data/parlor}     # the volume's root belongs to another user
            # The addresses of the ingress's pods, whose X-Forwarded-For names the client's address.
            - {name: PARLOR_TRUSTED_PROXY, value: 10.244.0.0/16}  # yours
            - {name: PARLOR_STREAMS_PER_IP, value: "1000"}       # for each client's address
            - {name: PARLOR_LOG_FORMAT, value: json}
          readinessProbe:              # 503 while a node starts or stops: it gets no new requests
            httpGet: {path: /ready, port: http}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:               # a process that has not answered for a minute is killed
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            preStop: {sleep: {seconds: 5}}       # first load balancers learn that the pod stops, then it gets SIGTERM
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            # The node keeps its heap below the limit. There is no limit for the processor, because the
            # other nodes would take a throttled node for a dead one.
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true         # it writes to its volume only
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tokens, mountPath: /tokens, readOnly: true}
            # Each node gets its own certificate and key only.
            - {name: keys, mountPath: /keys/node.pem, subPathExpr: $(PARLOR_NODE).pem, readOnly: true}
            - {name: keys, mountPath: /keys/node-key.pem, subPathExpr: $(PARLOR_NODE)-key.pem, readOnly: true}
            - {name: keys, mountPath: /keys/ca.pem, subPath: ca.pem, readOnly: true}
            - {name: keys, mountPath: /keys/gossip.key, subPath: gossip.key, readOnly: true}
      volumes:
        # The files belong to root, and the node reads them as a member of their group. A node refuses
        # secret files that other users can read.
        - name: keys
          secret: {secretName: parlor-keys, defaultMode: 0440}
        - name: tokens
          secret: {secretName: parlor-tokens, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        # For one pod at a time. Volumes that do not come from a CSI driver only have ReadWriteOnce.
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 10Gi}}
