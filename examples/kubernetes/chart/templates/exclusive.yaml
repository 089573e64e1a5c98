{{- if and .Values.mount.enabled .Values.mount.exclusive }}
{{- /* Helm would refuse the other release's policy too, but without saying what to do. */}}
{{- $policy := lookup "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicy" "" "zkfs-only-one-mount" }}
{{- $owner := dig "metadata" "annotations" "meta.helm.sh/release-namespace" .Release.Namespace $policy }}
{{- if ne $owner .Release.Namespace }}
  {{- fail (printf "the release in the namespace %s has the mount of this cluster; set mount.enabled=false, or delete the ValidatingAdmissionPolicy zkfs-only-one-mount and its binding if that release is gone" $owner) }}
{{- end }}
# Two DaemonSets would compete for /run/zkfs/tree, and either could win after a reboot. One that exists can still be updated.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "zkfs.metadata" (dict "root" $ "name" "zkfs-only-one-mount" "namespace" "") }}
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], resources: [daemonsets], resourceNames: [zkfs], operations: [CREATE]}
  validations:
    - expression: request.namespace == {{ quote .Release.Namespace }}
      message: the release in the namespace {{ .Release.Namespace }} has the mount of this cluster; set mount.enabled=false, or delete this binding if that release is gone
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "zkfs.metadata" (dict "root" $ "name" "zkfs-only-one-mount" "namespace" "") }}
spec:
  policyName: zkfs-only-one-mount
  validationActions: [Deny]
{{- end }}
