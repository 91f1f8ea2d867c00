{{- /* replicas=0 stops the cluster, as for a restore. An autoscaler cannot have that minimum. */}}
{{- if and .Values.autoscaler .Values.replicas }}
{{- if lt (int .Values.autoscaler.replicasMax) (int .Values.replicas) }}
{{- fail "autoscaler.replicasMax must be at least replicas, which is the least number of pods" }}
{{- end }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ quote .Release.Name }}
  labels: {{ include "troupe.labels" . }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: {{ quote .Release.Name }}}
  minReplicas: {{ int .Values.replicas }}
  maxReplicas: {{ int .Values.autoscaler.replicasMax }}
  metrics:
    - type: External
      external:
        # prometheus-adapter.yaml defines it: the jobs that wait or run.
        metric:
          name: troupe_jobs
          selector:
            matchLabels: {receiver: {{ quote .Values.autoscaler.pool }}}
        target: {type: AverageValue, averageValue: {{ int .Values.autoscaler.jobsPerPod | quote }}}
  behavior:
    # One pod at a time, so that the others can take over its actors. Kubernetes allows 1,800 s.
    scaleDown:
      stabilizationWindowSeconds: 300
      policies:
        - {type: Pods, value: 1, periodSeconds: {{ min 1800 (add 5 .Values.drainSeconds 25) }}}
{{- end }}
