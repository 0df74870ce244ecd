{{- /* Refuses the values that the schema cannot, and renders nothing. */ -}}
{{- $name := include "holdfast.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $retiring := int .Values.retiring }}

{{- if or (gt (len $name) 52) (not (regexMatch "^[a-z][a-z0-9-]*$" $name)) }}
{{- fail (printf "The name %s must start with a letter, and have no dot and at most 52 characters. Choose another release name, or set fullnameOverride." $name) }}
{{- end }}

{{- if eq $replicas 2 }}
{{- fail "Two members have no majority once either fails. Set replicas to 3 or more, or to 1 for development." }}
{{- else if and (eq $replicas 1) .Values.strictMode }}
{{- fail "strictMode needs a replica to acknowledge each write. Turn it off, or set replicas to 3 or more." }}
{{- end }}

{{- if ge $retiring $replicas }}
{{- fail "retiring must be less than replicas, because the members that remain must be a majority. Shrink the group in several steps." }}
{{- end }}

{{- /* Kubernetes would stop the surplus pods and restart another one at the same time, which can leave no majority. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $pods := int .spec.replicas }}
{{- $size := int (dig "spec" "template" "metadata" "annotations" "holdfast/group-size" 0 .) }}
{{- if and (eq $replicas 1) (gt $size 1) }}
{{- fail "A group cannot shrink to one pod, which would have no majority. Install another release, and restore a backup there." }}
{{- else if and (lt (add $replicas $retiring) $pods) (ne $size $replicas) }}
{{- fail (printf "Lowering replicas in one step could leave the group without a majority. Upgrade with replicas=%d and retiring=%d, wait for the rollout, and then set retiring=0." $replicas (sub $pods $replicas)) }}
{{- end }}
{{- end }}

{{- /* Kubernetes would refuse the StatefulSet only after Helm has changed the other objects. */}}
{{- with include "holdfast.installedClaim" . }}
{{- $claim := fromYaml . }}
{{- $installed := $claim.spec.resources.requests.storage }}
{{- if ne (include "holdfast.bytes" $installed) (include "holdfast.bytes" $.Values.persistence.size) }}
{{- fail (printf "Kubernetes cannot change persistence.size from %s in place. Enlarge each PersistentVolumeClaim, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again." $installed $name) }}
{{- end }}
{{- range $key, $command := dict "annotations" "annotate" "labels" "label" }}
{{- if ne (get $claim.metadata $key | default dict | toJson) (get $.Values.persistence $key | default dict | toJson) }}
{{- fail (printf "Kubernetes cannot change persistence.%s in place. Change each PersistentVolumeClaim with `kubectl %s`, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again." $key $command $name) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Pods that differ in these lines cannot work together, so the rollout would stop at its first pod. */}}
{{- with lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" "sentinel.conf" "" }}
{{- $installed := . }}
{{- range $value, $line := dict "auth.enabled" "(?m)^requirepass-file " "tls.existingSecret" "(?m)^tls-port " "groupName" "(?m)^group-name .*" }}
{{- if ne (regexFind $line $installed) (regexFind $line (include "holdfast.sentinel.conf" $)) }}
{{- fail (printf "This change of %s would isolate the new pods from the old ones. Keep the installed value, or uninstall the release and install it again, which keeps only data on persistent volumes." $value) }}
{{- end }}
{{- end }}
{{- end }}

{{- $http := .Values.monitoring.auth | default dict }}
{{- range $section, $auth := dict "auth" .Values.auth "monitoring.auth" $http }}
{{- range $key := list "password" "secondPassword" }}
{{- with get $auth $key }}
{{- if or $auth.existingSecret (not $auth.enabled) }}
{{- fail (printf "%s.%s has no effect with %s.existingSecret or without %s.enabled. Remove one of them." $section $key $section $section) }}
{{- else if regexMatch "^\\s|\\s$|[\\r\\n]" . }}
{{- fail (printf "%s.%s contains a line break, or starts or ends with a space. Remove that character." $section $key) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if and $http.existingSecret (not $http.enabled) }}
{{- fail "monitoring.auth.existingSecret protects nothing without monitoring.auth.enabled. Set both or neither." }}
{{- else if eq ($http.existingSecret | default "") (printf "%s-http" $name) }}
{{- fail "monitoring.auth.existingSecret has the name of the chart's own Secret, which an upgrade could delete. Choose another name." }}
{{- end }}

{{- if eq (.Values.auth.existingSecret | default "") $name }}
{{- $secret := lookup "v1" "Secret" .Release.Namespace $name }}
{{- if and (eq (dig "metadata" "labels" "app.kubernetes.io/name" "" $secret) "holdfast") (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $secret) .Release.Name) (not (dig "metadata" "annotations" "helm.sh/resource-policy" "" $secret)) }}
{{- fail "auth.existingSecret names the chart's own Secret, which this upgrade would delete. Copy it to a Secret with another name." }}
{{- end }}
{{- end }}

{{- if and .Values.auth.usersSecret (not .Values.auth.enabled) }}
{{- fail "auth.usersSecret restricts no client while the default user has no password. Set auth.enabled." }}
{{- else if and .Values.auth.usersSecret (regexMatch "(?im)^[ \\t]*(user|aclfile)[ \\t]" (.Values.node.config | default "")) }}
{{- fail "A node cannot take users from both auth.usersSecret and node.config. Move them all to the Secret." }}
{{- end }}

{{- range $key := list "authClients" "announceHostnames" "peerNames" }}
{{- if and (get $.Values.tls $key) (not $.Values.tls.existingSecret) }}
{{- fail (printf "tls.%s has no effect without a certificate. Set tls.existingSecret." $key) }}
{{- end }}
{{- end }}

{{- with .Values.backup }}
{{- if or .schedule .reader }}
{{- fail "This chart has no CronJob for backup.schedule, so those backups would stop. Set backup.to for a continuous backup, and remove backup.schedule and backup.reader, for example with --set backup.schedule=null,backup.reader=null. The existing files stay on their volume." }}
{{- end }}
{{- $onVolume := include "holdfast.archive.onVolume" $ }}
{{- if and .to (not $onVolume) (not (regexMatch "^[^/]*:" .to)) }}
{{- fail "backup.to must be an rclone remote, such as store:backups/shop, or an absolute path, such as /archive." }}
{{- else if and $onVolume (not .existingClaim) }}
{{- fail "backup.to is a directory, so it needs a volume. Create a PersistentVolumeClaim, and name it in backup.existingClaim." }}
{{- else if and $onVolume (regexMatch "^/((bin|data|dev|etc|lib|proc|sys|tmp|usr|var)(/|$)|$)" (clean .to)) }}
{{- fail "backup.to is a path that the container needs for itself. Choose another, such as /archive." }}
{{- else if and .to (not $onVolume) (not (hasPrefix ":" .to)) (not (or .rcloneSecret .extraEnv .extraEnvFrom .extraVolumeMounts)) }}
{{- fail "backup.to names a remote that nothing defines. Put rclone's config file in a Secret, and name it in backup.rcloneSecret." }}
{{- else if and (.serviceAccount).annotations (not (.serviceAccount).create) }}
{{- fail "backup.serviceAccount.annotations has no effect without backup.serviceAccount.create. Set both or neither." }}
{{- end }}
{{- with regexFind "(?im)^[ \\t]*(archive-(to|group|sentinel|node)|dir|http-port|http-tls|http-password-file)[ \\t]" (.config | default "") }}
{{- fail (printf "backup.config must not set %s, because the chart manages that. Remove the line, and see values.yaml for the chart's own values." (trim .)) }}
{{- end }}
{{- end }}

{{- if and (.Values.replicaReads).preferSameZone (not (.Values.replicaReads).enabled) }}
{{- fail "replicaReads.preferSameZone has no effect without replicaReads.enabled. Remove one of them." }}
{{- end }}

{{- $sites := .Values.sites | default dict }}
{{- if not $sites.name }}
{{- if $sites.peers | default dict | values | compact }}
{{- fail "sites.peers has no effect without sites.name. Set both or neither." }}
{{- end }}
{{- else if $sites.leave }}
{{- fail "sites.leave is for a site that retires. Remove either it or sites.name." }}
{{- else if not .Values.auth.enabled }}
{{- fail "sites.name exposes the proxies outside the cluster, where anyone could use them without a password. Set auth.enabled." }}
{{- else if or (eq $replicas 1) (not .Values.proxy.replicas) }}
{{- fail "Other sites connect through the proxies. With sites.name, set replicas to 3 or more and proxy.replicas to 1 or more." }}
{{- else if eq (empty $sites.password) (empty $sites.existingSecret) }}
{{- fail "All sites must share the site user's password. Set either sites.password or sites.existingSecret." }}
{{- else if regexMatch "^\\s|\\s$|[\\r\\n]" ($sites.password | default "") }}
{{- fail "sites.password contains a line break, or starts or ends with a space. Remove that character." }}
{{- else if eq ($sites.existingSecret | default "") (printf "%s-sites" $name) }}
{{- fail "sites.existingSecret has the name of the chart's own Secret, which an upgrade could delete. Choose another name." }}
{{- else if gt (omit ($sites.peers | default dict) $sites.name | values | compact | len) 4 }}
{{- fail "sites.peers names more than four other sites, but a dataset has at most five." }}
{{- else if regexMatch "(?im)^[ \\t]*(user|aclfile)[ \\t]" (.Values.node.config | default "") }}
{{- fail "With sites.name, the nodes read their users from a Secret. Move those of node.config to auth.usersSecret, and add the user site." }}
{{- else if and .Values.networkPolicy.enabled $sites.peers (not .Values.networkPolicy.sites) }}
{{- fail "The network policy would keep the other sites out. List their addresses in networkPolicy.sites." }}
{{- end }}

{{- $owned := "replicaof|slaveof|sentinel[ \\t]+monitor|cluster-enabled|group-(name|members|size)|dir|state-dir|daemonize|port|tls-port|proxy-read-(tls-)?port|http-port|http-tls|requirepass|masterauth|strict-mode|replicate-settings|http-password-file|site-(name|peer|user|password|password-file)" }}
{{- range $key := list "node" "sentinel" "proxy" }}
{{- with regexFind (printf "(?im)^[ \\t]*(%s)[ \\t]" $owned) ((get $.Values $key).config | default "") }}
{{- fail (printf "%s.config must not set %s, because the chart manages that. Remove the line, and see values.yaml for the chart's own values." $key (trim .)) }}
{{- end }}
{{- with regexFind "(?im)^[ \\t]*(proxy-trunks|site-merge-version)[ \\t]" ((get $.Values $key).config | default "") }}
{{- fail (printf "%s.config sets %s, which Holdfast no longer has. Delete the line." $key (trim .)) }}
{{- end }}
{{- range (get $.Values $key).extraEnv }}
{{- $option := trimPrefix "HOLDFAST_" .name | lower | replace "_" "-" }}
{{- if and (hasPrefix "HOLDFAST_" .name) (regexMatch (printf "^(%s-)?(%s)$" $key $owned) $option) }}
{{- fail (printf "%s.extraEnv must not set %s, because the chart manages that option. Remove the entry, and see values.yaml for the chart's own values." $key .name) }}
{{- end }}
{{- end }}
{{- if not (dig "enabled" true ((get $.Values $key).readinessProbe | default dict)) }}
{{- fail (printf "%s.readinessProbe cannot be disabled, because an update would then replace all pods without waiting for them. Change its timing instead." $key) }}
{{- end }}
{{- end }}

{{- /* This comes last, so that nobody starts a repair with values that would be refused anyway. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $restarts := ne (dig "spec" "template" "metadata" "annotations" "holdfast/template-checksum" "" .) (include "holdfast.member.checksum" $) }}
{{- with and $restarts (include "holdfast.member.endangering" .) }}
{{- $kubectl := printf "kubectl -n %s" $.Release.Namespace }}
{{- $patch := printf "%s patch statefulset %s -p" $kubectl $name }}
{{- fail (join "\n" (list
  (printf "This upgrade would stop a working member while %s is not ready, which leaves no majority and stops writes." (replace " " " or " .))
  "Wait until all members are ready. If this upgrade is what repairs them, replace those pods first:"
  (printf `  1. %s '{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}'` $patch)
  "  2. Repeat this upgrade, without --wait. It now restarts no member."
  (printf "  3. %s delete pod %s" $kubectl .)
  (printf `  4. When all members are ready: %s '{"spec":{"updateStrategy":null}}'` $patch))) }}
{{- end }}
{{- end }}
