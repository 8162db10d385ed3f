# An application that connects through the Service from any namespace. docs/operations/containers.md makes its secret.
apiVersion: v1
kind: Pod
metadata:
  name: application
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: application
      # Use your own image and command: `connect()` reads the same variable.
      image: fulcrum:0.7.0
      command: [fulcrum, put, shop/greeting, hello]
      env:
        - name: TOKEN
          valueFrom: { secretKeyRef: { name: fulcrum-client, key: token } }
        - name: FULCRUM_URL
          value: fulcrum://$(TOKEN)@fulcrum.db.svc:7401/?tls=/certs
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: certs, mountPath: /certs, readOnly: true }
  volumes:
    - name: certs
      secret: { secretName: fulcrum-client, defaultMode: 0440 }
