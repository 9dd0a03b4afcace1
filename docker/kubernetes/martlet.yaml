# A Martlet cluster of three nodes on three hosts. docs/setup/kubernetes.md is the manual, and
# kustomization.yaml has the image, the number of pods and the options.
#
# The Secret martlet-join has the admin token of the new cluster. The pods show it to join, and to
# ask whether they may stop. Without the component tls, data and secrets travel in the clear.

# The stable names of the pods. A node is ready only after it has reached others by these names.
apiVersion: v1
kind: Service
metadata:
  name: martlet-peers
  labels: {app.kubernetes.io/name: martlet}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: martlet}
  ports:
    - {name: http, port: 7171, targetPort: http}
---
# The address for clients and for new nodes, http://martlet:7171. It leads to a ready node.
apiVersion: v1
kind: Service
metadata:
  name: martlet
  labels: {app.kubernetes.io/name: martlet}
spec:
  selector: {app.kubernetes.io/name: martlet}
  ports:
    - {name: http, port: 7171, targetPort: http}
---
# This name has the addresses of the pods that are ready and not terminating. The hook needs it.
apiVersion: v1
kind: Service
metadata:
  name: martlet-ready
  labels: {app.kubernetes.io/name: martlet}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: martlet}
  ports:
    - {name: http, port: 7171, targetPort: http}
---
# Any two pods may have two of the three copies of a region.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: martlet
  labels: {app.kubernetes.io/name: martlet}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: martlet}
---
# Give the pods of clients and of Prometheus the label martlet-client=true.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: martlet
  labels: {app.kubernetes.io/name: martlet}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: martlet}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: martlet}
        - podSelector:
            matchLabels: {martlet-client: "true"}
      ports:
        - {port: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: martlet
  labels: {app.kubernetes.io/name: martlet}
spec:
  serviceName: martlet-peers
  replicas: 3
  # A node is ready only with a majority, so pods that start in order would wait forever.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: martlet}
  template:
    metadata:
      labels: {app.kubernetes.io/name: martlet}
    spec:
      # The variables of a service named martlet would look like settings, such as MARTLET_PORT.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # For the hook below. Then the node transfers its leadership and finishes its requests.
      terminationGracePeriodSeconds: 660
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: martlet}
      # An evicted pod waits for a host without another pod. History with a mere spread: (1) a host
      # is drained, (2) its pod joins another one, (3) nothing moves it back, (4) the loss of that
      # host takes two of three copies.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: martlet}
                # The rule of a running pod would otherwise keep those of shared-hosts away too.
                matchExpressions: [{key: martlet-shares-host, operator: DoesNotExist}]
      containers:
        - name: martlet
          image: martlet:latest
          imagePullPolicy: IfNotPresent
          # A pod with an empty volume cannot tell a new cluster from one that it does not reach. So
          # no pod creates a cluster by itself. History otherwise: (1) pod 0 loses its volume while
          # the others restart, (2) it creates an empty cluster, (3) the service sends clients to
          # both. The file that asks for a new cluster ends with its pod.
          command:
            - sh
            - -c
            - |
              set -eu
              # The first process of a container ignores a signal for which it has no handler, and
              # a shell runs its handlers only between commands or during `wait`.
              trap 'kill ${!-} 2>/dev/null || :; exit 0' TERM
              case ",${HELD_PODS-}," in *",$POD,"*)
                echo "The ConfigMap martlet-hold keeps the node of $POD stopped." >&2
                sleep infinity & wait
              esac
              # A file marks an unfinished conversion, because DATA_KEYS exists before its end.
              if [ -n "${MARTLET_ENCRYPTION_KEY_FILE-}" ] && [ -e "$MARTLET_DATA_DIR/IDENTITY" ]
              then
                begun=$MARTLET_DATA_DIR.encrypting
                if [ -e "$begun" ] || [ ! -e "$MARTLET_DATA_DIR/DATA_KEYS" ]; then
                  touch "$begun"
                  sync "${begun%/*}"
                  martlet encrypt --data-dir "$MARTLET_DATA_DIR" & wait $!
                  rm "$begun"
                fi
              fi
              # The value of a label has at most 63 bytes.
              host=$(printf %.63s "$HOST")
              set -- serve "--label=host=$host" ${ZONE:+"--label=zone=$ZONE"} "--allow-host=$POD"
              for name in martlet martlet-peers martlet-ready "$POD.martlet-peers"; do
                for domain in "" ".$NAMESPACE" ".$NAMESPACE.svc" ".$NAMESPACE.svc.$DOMAIN"; do
                  set -- "$@" "--allow-host=$name$domain"
                done
              done
              if [ ! -e "$MARTLET_DATA_DIR/IDENTITY" ]; then
                echo "Waiting for $SERVICE. If there is no cluster yet, create one:" \
                  "kubectl exec $POD -- touch $CREATE_FILE" >&2
                until martlet healthcheck --serving --url "$SERVICE" --timeout 2s >/dev/null 2>&1
                do
                  if [ -e "$CREATE_FILE" ]; then
                    rm "$CREATE_FILE"
                    exec martlet "$@"
                  fi
                  sleep 1
                done
              fi
              exec martlet "$@" "--join=$SERVICE"
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: HOST
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            # Empty unless Kubernetes copies the topology labels of nodes to pods.
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            # The pods whose stores stay closed for commands such as `recover`, with commas between
            # them. It is not a file, because a pod whose node cannot start runs no command.
            - name: HELD_PODS
              valueFrom: {configMapKeyRef: {name: martlet-hold, key: pods, optional: true}}
            - {name: DOMAIN, value: cluster.local}
            - {name: SERVICE, value: "http://martlet:7171"}
            - {name: CREATE_FILE, value: /run/martlet/create-cluster}
            - {name: MARTLET_TOKEN_FILE, value: /etc/martlet/join/token}
            # A folder within the volume, whose root may contain lost+found.
            - {name: MARTLET_DATA_DIR, value: /data/store}
            - {name: MARTLET_LISTEN, value: "[::]:7171"}
            - {name: MARTLET_ADVERTISE, value: "http://$(POD).martlet-peers.$(NAMESPACE).svc:7171"}
            - {name: MARTLET_INSECURE, value: "true"}
            - {name: MARTLET_CORES, value: "2"}
          ports:
            - {name: http, containerPort: 7171}
          # A node opens its port after it has joined and has read its log. A conversion or the
          # commands in a held pod may need hours before that, so a start may take a day. Kubernetes
          # also runs the hook below before it kills a node that has failed a probe. With the grace
          # period of the pod, the hook could keep that node for ten minutes.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 43200
            terminationGracePeriodSeconds: 30
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: {path: "/readyz?serving=true", port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          # The pod stays while a region needs it, unless no other pod would go on serving, as when
          # all are deleted. The service then gets a moment to stop sending new connections. If the
          # check fails, the event FailedPreStopHook records that.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    case ",${HELD_PODS-}," in *",$POD,"*) exit 0 ;; esac
                    exists() { getent hosts "$1.svc.$DOMAIN." >/dev/null; }
                    martlet stores --safe-to-stop self --wait --timeout 10m &
                    check=$! misses=0
                    while sleep 1 && kill -0 "$check" 2>/dev/null; do
                      # The second name tells a missing record from an outage of DNS.
                      if exists "martlet-ready.$NAMESPACE" || ! exists kubernetes.default; then
                        misses=0
                      elif [ $((misses += 1)) = 3 ]; then
                        kill "$check"
                        echo "No other pod serves clients, so this one does not wait."
                        exit 0
                      fi
                    done
                    wait "$check"
                    status=$?
                    [ "$status" != 77 ] || echo "This pod stops unchecked. For the next one:" \
                      "put the secret of an admin into the Secret martlet-join" >&2
                    sleep 5
                    exit "$status"
          resources:
            requests: {cpu: "2", memory: 4Gi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: run, mountPath: /run/martlet}
            - {name: tmp, mountPath: /tmp}
            - {name: join, mountPath: /etc/martlet/join, readOnly: true}
      volumes:
        - name: run
          emptyDir: {}
        - name: tmp
          emptyDir: {}
        - name: join
          secret: {secretName: martlet-join, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 100Gi}
