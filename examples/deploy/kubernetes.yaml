# Three nodes as a StatefulSet. Their files come from a secret: docs/operations/containers.md has the commands that make it.
apiVersion: v1
kind: Service
metadata:
  name: fulcrum
spec:
  clusterIP: None
  # Nodes must resolve each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: fulcrum }
  ports:
    - { name: grpc, port: 7401 }
    - { name: http, port: 7501 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: fulcrum
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: fulcrum }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: fulcrum
spec:
  serviceName: fulcrum
  # Before you change this, read "Grow and shrink" in the manual.
  replicas: 3
  # Start the pods together: a node is not ready until a second one runs.
  podManagementPolicy: Parallel
  # A RollingUpdate of parallel pods can delete one while another is down, which loses the majority.
  # After you change the template, replace the pods as docs/operations/upgrade.md shows.
  updateStrategy:
    type: OnDelete
    # Clears the default of an existing StatefulSet, which would otherwise refuse OnDelete.
    rollingUpdate: null
  selector:
    matchLabels: { app: fulcrum }
  template:
    metadata:
      labels: { app: fulcrum }
    spec:
      # Time to flush accepted writes.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        # Do not change the mode of every data file at each start.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: fulcrum }
      containers:
        - name: node
          image: fulcrum:0.7.0
          workingDir: /data
          command: [sh, -ec]
          args:
            - |
              id=n$((${HOSTNAME##*-} + 1))
              # Link the files instead of copying them, so that the node sees renewed certificates.
              rm -rf certs
              ln -s /files certs
              ln -sf /files/cluster.secret .
              if grep -q "\"$id\"" /files/cluster.json; then
                ln -sf /files/cluster.json .
              elif [ ! -s joined ]; then
                # Join only until the command has printed its result, or a removed node would add itself again.
                [ -s cluster.json ] || cat /files/cluster.json > cluster.json
                exec fulcrum node --id $id --join fulcrum:7401 --host $HOSTNAME.fulcrum.$NAMESPACE.svc > joined
              fi
              exec fulcrum node --config cluster.json --id $id
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          ports:
            - { name: grpc, containerPort: 7401 }
            - { name: http, containerPort: 7501 }
          # The node sizes its caches and its heap from the memory limit.
          resources:
            requests: { cpu: '1', memory: 2Gi }
            limits: { memory: 2Gi }
          # /healthz answers while the store is still being verified; /readyz shows the progress.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          volumeMounts:
            - { name: data, mountPath: /data }
            # A mount with subPath would not receive updates of the secret.
            - { name: files, mountPath: /files, readOnly: true }
      volumes:
        - name: files
          secret: { secretName: fulcrum-files, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
