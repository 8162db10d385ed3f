# A pod for running commands as the user root. Delete it when you are done: docs/operations/containers.md has the commands.
apiVersion: v1
kind: Pod
metadata:
  name: fulcrum-admin
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: admin
      image: fulcrum:0.7.0
      workingDir: /data
      command: [sh, -c, 'ln -s /files certs && cat /files/cluster.json > cluster.json && exec sleep infinity']
      env:
        - { name: FULCRUM_CLUSTER, value: /data/cluster.json }
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      resources:
        requests: { cpu: 100m, memory: 512Mi }
        limits: { memory: 512Mi }
      volumeMounts:
        - { name: work, mountPath: /data }
        - { name: files, mountPath: /files, readOnly: true }
  volumes:
    - { name: work, emptyDir: {} }
    - name: files
      secret: { secretName: fulcrum-admin, defaultMode: 0440 }
