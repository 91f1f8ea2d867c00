{{- if gt (len .Release.Name) 52 }}
{{- fail "the name of the release has at most 52 letters, because the labels of its pods add 11" }}
{{- end }}
{{- /* An upgrade keeps the number of pods that the autoscaler has chosen. */}}
{{- $replicas := int .Values.replicas }}
{{- if and .Values.autoscaler $replicas }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $replicas = max $replicas (dig "spec" "replicas" 0 $installed) }}
{{- end }}
{{- /* With --reuse-values, a value that the installed chart did not have is missing. */}}
{{- $pause := ternary .Values.pauseSeconds 10 (hasKey .Values "pauseSeconds") }}
{{- $keyFiles := default list .Values.keyFiles }}
{{- $secret := required "set keysSecret to a Secret with the files of 'troupe keys init'" .Values.keysSecret }}
{{- /* The own keys of nodes come from the Secret, because a list by `replicas` would restart all pods at each scaling. */}}
{{- $optionalFiles := list "cluster.pub" "rotation.pub" }}
{{- range $file, $_ := dig "data" dict (lookup "v1" "Secret" .Release.Namespace $secret) }}
{{- if regexMatch (printf "^%s-[0-9]+\\.key$" (regexQuoteMeta $.Release.Name)) $file }}
{{- $optionalFiles = append $optionalFiles $file }}
{{- end }}
{{- end }}
{{- $neededFiles := concat (list "cluster.key" "allow") $keyFiles | uniq }}
{{- range $optionalFiles }}
{{- $neededFiles = without $neededFiles . }}
{{- end }}
{{- /* Variables have the same name for trouped and for other programs. Each line is one value. */}}
{{- $pools := list }}
{{- $poolOptions := list }}
{{- range $name, $pool := default dict .Values.pools }}
{{- $command := $pool.command }}
{{- if kindIs "slice" $command }}
{{- $words := list }}
{{- range $command }}
{{- $words = append $words (ternary (toString .) (toJson .) (kindIs "string" .) | replace "'" "'\\''" | printf "'%s'") }}
{{- end }}
{{- $command = join " " $words }}
{{- end }}
{{- if contains "\n" (trim $command) }}
{{- fail (printf "the command of the pool %s has several lines; put them into a script in the image" $name) }}
{{- end }}
{{- $pools = append $pools (printf "%s=%s" $name (trim $command)) }}
{{- range $key, $value := omit $pool "command" }}
{{- if not (kindIs "slice" $value) }}
{{- $value = list (ternary (toString $value) (toJson $value) (kindIs "string" $value)) }}
{{- else if ne $key "env" }}
{{- $value = list (join "," $value) }}
{{- end }}
{{- range $value }}
{{- $poolOptions = append $poolOptions (printf "%s.%s=%s" $name $key .) }}
{{- end }}
{{- end }}
{{- end }}
# A StatefulSet replaces one pod at a time, and a node keeps its name. The state is in the database.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote .Release.Name }}
  labels: {{ include "troupe.labels" . }}
spec:
  serviceName: {{ .Release.Name }}-nodes
  replicas: {{ $replicas }}
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{ include "troupe.labels" . }}
  template:
    metadata:
      labels: {{ include "troupe.labels" . }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      # The sleep before the stop, the drain, and 25 s more.
      terminationGracePeriodSeconds: {{ add 5 .Values.drainSeconds 25 }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      {{- range $key, $value := dict "serviceAccountName" .Values.serviceAccountName "nodeSelector" .Values.nodeSelector "tolerations" .Values.tolerations "affinity" .Values.affinity }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "troupe.labels" . }}
      containers:
        - name: node
          image: {{ required "set image, such as shop:1" .Values.image | quote }}
          {{- with .Values.program }}
          command: [troupe, run, "--", {{ quote . }}]
          {{- end }}
          args:
            - --name=$(POD_NAME)
            - --listen=tcp://0.0.0.0:7400
            - --advertise=tcp://$(POD_IP):7400
            - --seeds=dns://{{ .Release.Name }}-nodes:7400
            - --keys=/keys
            - --http=0.0.0.0:8400
            - --drain-timeout={{ int .Values.drainSeconds }}s
            {{- if .Values.gateway }}
            - --gateway
            {{- end }}
            {{- range .Values.args }}
            - {{ quote . }}
            {{- end }}
          # As variables, these also serve `kubectl exec POD -- troupe …`.
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: TROUPE_KEYS, value: {{ ternary "/keys" "/keys/cluster.key" (has "admin.key" $keyFiles) }}}
            - name: TROUPE_CLUSTER
              value: {{ default .Release.Name .Values.cluster | quote }}
            - name: TROUPE_STORE
              value: {{ required "set store to postgresql://USER@HOST/DATABASE" .Values.store | quote }}
            {{- with .Values.passwordSecret }}
            - {name: PGPASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: password}}}
            {{- end }}
            {{- /* Kubernetes would expand $(NAME), and takes $$ for $. */}}
            {{- range $name, $lines := dict "TROUPE_POOL" $pools "TROUPE_POOL_OPTION" $poolOptions }}
            {{- if $lines }}
            - {name: {{ $name }}, value: {{ join "\n" $lines | replace "$" "$$" | toJson }}}
            {{- end }}
            {{- end }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: troupe, containerPort: 7400}
            - {name: http, containerPort: 8400}
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            # Kubernetes 1.30 ignores minReadySeconds when it rolls Parallel pods.
            initialDelaySeconds: {{ int $pause }}
            periodSeconds: 2
            timeoutSeconds: 2
          # The node serves on until the Service has stopped sending it new connections.
          lifecycle:
            preStop: {sleep: {seconds: 5}}
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: keys, mountPath: /keys, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: keys
          projected:
            defaultMode: 288  # 0440: a node refuses a key that other users can read
            sources:
              - secret:
                  name: {{ quote $secret }}
                  items:
                    {{- range $neededFiles }}
                    - {key: {{ quote . }}, path: {{ quote . }}}
                    {{- end }}
              - secret:
                  name: {{ quote $secret }}
                  optional: true
                  items:
                    {{- range $optionalFiles }}
                    - {key: {{ quote . }}, path: {{ quote . }}}
                    {{- end }}
        - {name: tmp, emptyDir: {}}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
