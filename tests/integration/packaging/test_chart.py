"""The Helm chart renders valid objects and config files, and refuses bad values. tests/kubernetes runs it on a cluster."""

import base64
import json
import pathlib
import re
import shutil
import subprocess

import pytest
import yaml

from certificates import Certificates
from harness import BIN, ROOT
from helm_chart import BACKUP, CHART, EVERYTHING, LEAST, PASSWORD, RECOMMENDED, containers_of, helm, pod_templates, render

pytestmark = pytest.mark.ours
each_shape = pytest.mark.parametrize("values", [{}, RECOMMENDED, EVERYTHING, LEAST], ids=["defaults", "recommended", "everything", "least"])


@each_shape
def test_helm_lint_finds_nothing(values):
    done = helm("lint", "--strict", values=values)
    assert done.returncode == 0 and "WARNING" not in done.stdout, done.stdout + done.stderr


@each_shape
def test_receipts_are_off_only_on_request(values):
    assert ("\nproxy-receipts no\n" in render(values)["ConfigMap", "shop-holdfast"]["data"]["node.conf"]) == (values is EVERYTHING)


@pytest.mark.parametrize("node, saves", [({}, False), ({"config": "appendonly no"}, True),
                                         ({"extraEnv": [{"name": "HOLDFAST_APPENDONLY", "value": "no"}]}, True)])
def test_save_points_remain_only_if_the_aof_may_be_off(node, saves):
    assert ('\nsave ""\n' not in render({"node": node})["ConfigMap", "shop-holdfast"]["data"]["node.conf"]) == saves


@each_shape
def test_each_container_accepts_its_config_file(values, tmp_path):
    objects, certificates = render(values), Certificates(tmp_path)
    authority, certificate, key = (path.read_text() for path in certificates.client_files("server"))
    contents = {"config": objects["ConfigMap", "shop-holdfast"]["data"], "auth": {"passwords": "one\ntwo"}, "data": {},
                "http": {"password": "scraper"},
                "tls": {"ca.crt": authority, "tls.crt": certificate, "tls.key": key}}
    containers = containers_of(objects).values()
    assert len(containers) == 3
    for container in containers:
        root = tmp_path / container["name"]

        def moved(text, root=root):
            return re.sub(r"(?<![^ ])/(?=etc/|data)", f"{root}/", text)

        for mount in container["volumeMounts"]:
            directory = root / mount["mountPath"].lstrip("/")
            directory.mkdir(parents=True)
            for name, text in contents[mount["name"]].items():
                (directory / name).write_text(moved(text))
        program, *arguments = map(moved, container["command"])
        variables = {each["name"]: moved(each["value"]).replace("$(POD_NAMESPACE)", "default")
                     for each in container.get("env", []) if "value" in each}
        done = subprocess.run([BIN / program, *arguments, "--check-config"], env=variables, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr


def test_peer_names_make_all_three_programs_verify_names() -> None:
    lines = r"tls-verify-names yes\ntls-peer-names a.test .b.test\n"
    assert str(render({"tls": {"existingSecret": "certificate", "peerNames": ["a.test", ".b.test"]}})).count(lines) == 3
    assert "tls-verify-names" not in str(render({"tls": {"existingSecret": "certificate"}}))


@pytest.mark.parametrize("secret, option", [("", "proxy-read-port"), ("certificate", "proxy-read-tls-port")])
def test_the_read_service_leads_to_the_read_port_and_the_programs_get_their_zone(secret: str, option: str) -> None:
    objects = render({"tls": {"existingSecret": secret}, "replicaReads": {"preferSameZone": True}})
    node, proxy = (pod["spec"]["containers"][0] for pod in pod_templates(objects))

    def options(container: dict, *arguments: str) -> set[str]:
        environment = {each["name"]: each.get("value", "east") for each in container["env"] if "MEMBERS" not in each["name"]}
        text = subprocess.check_output([BIN / container["command"][0], "--print-config", *arguments], env=environment, text=True)
        return set(text.replace('"', "").splitlines())

    target = objects["Service", "shop-holdfast-read"]["spec"]["ports"][0]["targetPort"]
    port = next(each["containerPort"] for each in proxy["ports"] if each["name"] == target)
    assert {f"{option} {port}", "availability-zone east"} <= options(proxy, "--proxy", "--proxy-group g", "--proxy-sentinel localhost 1")
    assert "availability-zone east" in options(node)


# `helm upgrade --reuse-values` leaves out the values that the installed chart did not have.
@pytest.mark.parametrize("reads", [{"enabled": False}, None])
def test_the_read_service_can_be_left_out(reads: dict | None) -> None:
    text = json.dumps(list(render({"replicaReads": reads, "networkPolicy": {"enabled": True}}).values()))
    assert "shop-holdfast-read" not in text and not re.search(r"\b6380\b", text)


def test_failures_are_detected_within_a_second_by_default() -> None:
    files = render({"groupName": "g"})["ConfigMap", "shop-holdfast"]["data"]
    assert {"sentinel down-after-milliseconds g 1000", "sentinel fast-down g yes"} <= set(files["sentinel.conf"].splitlines())
    assert "isolated-primary-timeout 1000" in files["node.conf"].splitlines()


def test_objects_that_are_restored_into_another_namespace_name_only_its_services(tmp_path: pathlib.Path) -> None:
    objects = render({"auth": {"enabled": False}})
    assert "default.svc" not in json.dumps(list(objects.values()))
    namespace, members = pod_templates(objects)[0]["spec"]["initContainers"][0]["env"]
    assert namespace["valueFrom"] == {"fieldRef": {"fieldPath": "metadata.namespace"}}
    conf = tmp_path / "sentinel.conf"
    conf.write_text(objects["ConfigMap", "shop-holdfast"]["data"]["sentinel.conf"].replace("/data", str(tmp_path)))
    environment = {members["name"]: members["value"].replace(f"$({namespace['name']})", "drill")}
    done = subprocess.run([BIN / "holdfast-sentinel", conf, "--print-config"], env=environment, capture_output=True, text=True, check=True)
    domain = "drill.svc.cluster.local."
    assert f"group-members shop-holdfast-members.{domain} shop-holdfast-discovery.{domain}:0" in done.stdout.replace('"', "")


@pytest.mark.parametrize("values, named", [
    ({"replica": 3}, "replica"),
    ({"replicas": 2}, "replicas"),
    ({"replicas": 1, "strictMode": True}, "strictMode"),
    ({"service": {"type": "Public"}}, "service.type"),
    ({"backup": {"schedule": "@daily", "existingClaim": "backups"}}, "Set backup.to"),
    ({"backup": {**BACKUP["backup"], "reader": True}}, "remove backup.schedule and backup.reader"),
    ({"proxy": {"config": "proxy-trunks 0"}}, "proxy.config sets proxy-trunks, which Holdfast no longer has. Delete the line"),
    ({"node": {"config": "hz 20\nsite-merge-version 1"}}, "node.config sets site-merge-version"),
    ({"tls": {"announceHostnames": True}}, "tls.announceHostnames"),
    ({"tls": {"peerNames": ["shop.example.com"]}}, "tls.peerNames"),
    ({"auth": {"enabled": False, "usersSecret": "users"}}, "auth.usersSecret"),
    ({"auth": {"password": "a", "usersSecret": "users"}, "node": {"config": "user app on"}}, "auth.usersSecret"),
    ({"retiring": 3}, "retiring"),
    ({"strictMode": "yes"}, "strictMode"),
    ({"downAfterMilliseconds": 5}, "downAfterMilliseconds"),
    ({"groupName": "two words"}, "groupName"),
    ({"fullnameOverride": "Shop"}, "fullnameOverride"),
    ({"image": {"tag": 1.0}}, "image.tag"),
    ({"persistence": {"size": "8GB"}}, "persistence.size"),
    ({"node": {"resources": {"limits": {"memory": "512m"}}}}, "node.resources.limits.memory"),
    ({"auth": {"password": "line\n"}}, "auth.password"),
    ({"auth": {"password": "a", "existingSecret": "own"}}, "auth.password"),
    ({"auth": {"secondPassword": "a", "enabled": False}}, "auth.secondPassword"),
    ({"replicaReads": {"enabled": False, "preferSameZone": True}}, "replicaReads.preferSameZone"),
    ({"proxy": {"config": "proxy-read-port 7000"}}, "proxy.config must not set proxy-read-port"),
    ({"tls": {"authClients": True}}, "tls.existingSecret"),
    ({"node": {"config": "hz 20\n ReplicaOf old 6379"}}, "node.config must not set ReplicaOf"),
    ({"sentinel": {"config": "sentinel monitor a b 6379 2"}}, "sentinel.config"),
    ({"redisVersion": 7.4}, "redisVersion"),
    ({"node": {"config": "replicate-settings no"}}, "node.config must not set replicate-settings"),
    ({"node": {"extraEnv": [{"name": "HOLDFAST_STRICT_MODE", "value": "no"}]}}, "node.extraEnv must not set HOLDFAST_STRICT_MODE"),
    ({"proxy": {"extraEnv": [{"name": "HOLDFAST_PROXY_PORT", "value": "1"}]}}, "proxy.extraEnv must not set HOLDFAST_PROXY_PORT"),
    ({"sentinel": {"extraEnv": [{"name": "POD_NAMESPACE", "value": "a"}]}}, "sentinel.extraEnv sets POD_NAMESPACE"),
    ({"node": {"extraEnv": [{"name": "COUNT", "value": 1}]}}, "node.extraEnv.0.value"),
    ({"node": {"readinessProbe": {"enabled": False}}}, "node.readinessProbe"),
    ({"proxy": {"livenessProbe": {"timeout": 1}}}, "proxy.livenessProbe"),
    ({"members": {"topologySpreadConstraints": [{"maxSkew": 1}]}}, "members.topologySpreadConstraints"),
    ({"service": {"sessionAffinity": "Cookie"}}, "service.sessionAffinity"),
    ({"monitoring": {"auth": {"enabled": True}}}, "Set monitoring.auth.password or monitoring.auth.existingSecret"),
    ({"monitoring": {"auth": {"password": "a"}}}, "monitoring.auth.password"),
    ({"monitoring": {"auth": {"enabled": True, "password": "a\n"}}}, "monitoring.auth.password"),
    ({"monitoring": {"auth": {"existingSecret": "own"}}}, "monitoring.auth.enabled"),
    ({"monitoring": {"auth": {"enabled": True, "existingSecret": "shop-holdfast-http"}}}, "own Secret"),
])
def test_a_bad_value_is_refused_by_name(values, named):
    done = helm("template", "shop", values=values)
    assert done.returncode != 0 and named in done.stderr.replace("/", "."), done.stderr


@pytest.mark.parametrize("change, restarted", [
    ({"node": {"config": "hz 20"}}, [True, False]),
    ({"downAfterMilliseconds": 3000}, [True, False]),
    ({"replicas": 5}, [True, False]),
    ({**BACKUP, "service": {"type": "NodePort"}, "commonAnnotations": {"a": "b"}}, [False, False]),
    ({"auth": {"password": "a", "usersSecret": "users"}}, [True, False]),
    ({"retiring": 2}, [False, False]),
    ({"auth": {"password": "another"}}, [False, False]),
    ({"proxy": {"config": "maxclients 100"}}, [False, True]),
    ({"image": {"tag": "next"}}, [True, True]),
    ({"members": {"labels": {"a": "b"}}}, [True, False]),
    ({"members": {"annotations": {"a": "b"}}}, [True, False]),
    ({"node": {"resources": {"limits": {"memory": "2Gi"}}}}, [True, False]),
    ({"replicateSettings": False}, [True, False]),
    ({"monitoring": RECOMMENDED["monitoring"]}, [True, True]),
])
def test_a_change_restarts_only_the_members_or_proxies_that_it_affects(change, restarted):
    before, after = pod_templates(render({})), pod_templates(render(change))
    assert [old != new for old, new in zip(before, after, strict=True)] == restarted
    # The check for a member that is down knows from this checksum whether an upgrade restarts the others.
    old, new = (pods[0]["metadata"]["annotations"].pop("holdfast/template-checksum") for pods in (before, after))
    assert (old != new) == (before[0] != after[0])


def test_applications_get_one_password_and_servers_both():
    secret = render({"auth": {"password": 'a "b" #c', "secondPassword": "d"}})["Secret", "shop-holdfast"]["data"]
    assert {key: base64.b64decode(value) for key, value in secret.items()} == {"password": b'a "b" #c', "passwords": b'a "b" #c\nd'}


def test_rendering_again_never_changes_the_password() -> None:
    done = helm("template", "shop", values={"auth": {}})
    assert done.returncode != 0 and "Set auth.password or auth.existingSecret" in done.stderr
    for values in (PASSWORD, EVERYTHING):
        assert render(values) == render(values)


@pytest.fixture
def parent(tmp_path: pathlib.Path) -> pathlib.Path:
    shutil.copytree(CHART, tmp_path / "charts/holdfast")
    dependencies = [{"name": "holdfast", "version": "*", "alias": alias} for alias in ("cache", "queue")]
    (tmp_path / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": dependencies}))
    return tmp_path


@pytest.mark.parametrize("release, cache", [("shop", ""), ("shop", "holdfast"), ("cache-and-queue", "")])
def test_two_aliases_are_two_groups(parent: pathlib.Path, release: str, cache: str) -> None:
    values = {"cache": {**PASSWORD, "nameOverride": cache}, "queue": {**PASSWORD, "strictMode": True}}
    objects = render(values, parent, release)
    for name, strict in ((f"{release}-{cache or 'cache'}", False), (f"{release}-queue", True)):
        lines = objects["ConfigMap", name]["data"]["node.conf"].splitlines()
        assert f"group-name {name}.default" in lines and ("strict-mode yes" in lines) == strict
        assert objects["Service", name]["spec"]["selector"]["app.kubernetes.io/instance"] == name


def all_pods(objects: dict) -> list[dict]:
    return [*pod_templates(objects), objects["Deployment", "shop-holdfast-archive"]["spec"]["template"]]


@pytest.mark.parametrize("repository, storage, image", [("team/db", "", "mirror.test/team/db:1"), ("own:5000/db", "own", "own:5000/db:1")])
def test_global_values_apply_unless_the_chart_has_its_own(repository: str, storage: str, image: str) -> None:
    objects = render({**BACKUP, "global": {"imageRegistry": "mirror.test", "imagePullSecrets": ["a", {"name": "b"}], "storageClass": "fast"},
                      "image": {"repository": repository, "tag": "1", "pullSecrets": ["c", "a"]}, "persistence": {"storageClass": storage}})
    for spec in (pod["spec"] for pod in all_pods(objects)):
        assert {container["image"] for container in spec["containers"] + spec.get("initContainers", [])} == {image}
        assert spec["imagePullSecrets"] == [{"name": name} for name in "cab"]
    (claim,) = objects["StatefulSet", "shop-holdfast"]["spec"]["volumeClaimTemplates"]
    assert claim["spec"]["storageClassName"] == (storage or "fast")


def test_an_existing_release_can_keep_ignoring_global_values() -> None:
    inherited = {"imageRegistry": "mirror.test", "imagePullSecrets": ["a"], "storageClass": "fast"}
    assert render({"global": inherited, "ignoreGlobal": True}) == render({})


def test_common_labels_reach_everything_except_what_cannot_change() -> None:
    plain = render(EVERYTHING)
    objects = render({**EVERYTHING, "commonLabels": {"cost": "1", "app.kubernetes.io/name": "app"}, "commonAnnotations": {"owner": "me"}})
    for each in [*objects.values(), *all_pods(objects)]:
        assert {"cost": "1", "app.kubernetes.io/name": "holdfast"}.items() <= each["metadata"]["labels"].items()
    for key, each in objects.items():
        assert each["metadata"]["annotations"] == {"owner": "me"}
        for field in ("selector", "volumeClaimTemplates"):
            assert each.get("spec", {}).get(field) == plain[key].get("spec", {}).get(field)


@pytest.mark.parametrize("account, name", [({}, None), ({"create": True}, "shop-holdfast"), ({"name": "own", "automount": True}, "own"),
                                           ({"create": True, "name": "own"}, "own")])
def test_all_pods_use_the_service_account(account: dict, name: str | None) -> None:
    objects = render({**BACKUP, "serviceAccount": account})
    used = {(pod["spec"].get("serviceAccountName"), pod["spec"]["automountServiceAccountToken"]) for pod in all_pods(objects)}
    assert used == {(name, "automount" in account)}
    assert (("ServiceAccount", name) in objects) == ("create" in account)


def test_each_service_for_clients_has_its_own_type() -> None:
    balancer = {"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/8"], "externalTrafficPolicy": "Local"}
    objects = render({"service": {**balancer, "annotations": {"internal": "true"}},
                      "replicaReads": {"service": {"type": "NodePort", "nodePort": 30001}}})
    writes, reads = (objects["Service", name] for name in ("shop-holdfast", "shop-holdfast-read"))
    assert balancer.items() <= writes["spec"].items() and writes["metadata"]["annotations"] == {"internal": "true"}
    assert (reads["spec"]["type"], reads["spec"]["ports"][0]["nodePort"]) == ("NodePort", 30001)
    assert "type" not in objects["Service", "shop-holdfast-sentinels"]["spec"]


@pytest.mark.parametrize("service, affinity", [
    ({"type": "ClusterIP"}, "ClientIP"), ({"type": "NodePort"}, "ClientIP"), ({"type": "LoadBalancer"}, "None"),
    ({"type": "LoadBalancer", "sessionAffinity": "ClientIP"}, "ClientIP"), ({"sessionAffinity": "None"}, "None"),
])
def test_a_load_balancer_has_affinity_only_on_request(service: dict, affinity: str) -> None:
    objects = render({"service": service, "replicaReads": {"service": service}, "sites": {"name": "paris", "password": "a", "service": service}})
    assert {objects["Service", f"shop-holdfast{suffix}"]["spec"]["sessionAffinity"] for suffix in ("", "-read", "-sites")} == {affinity}


@pytest.mark.parametrize("name, port, ready, started", [
    ("node", 9379, "/joinedz", "/startupz"), ("sentinel", 9369, "/joinedz", "/livez"), ("proxy", 9359, "/readyz", "/livez")])
def test_probes_can_be_tuned_replaced_added_and_removed(name: str, port: int, ready: str, started: str) -> None:
    def probes(**values: dict) -> dict:
        return {key: value for key, value in containers_of(render({name: values}))[name].items() if key.endswith("Probe")}

    readiness = {"httpGet": {"path": ready, "port": port}, "periodSeconds": 2, "timeoutSeconds": 2}
    assert probes() == {"livenessProbe": {"httpGet": {"path": "/livez", "port": port}, "timeoutSeconds": 5}, "readinessProbe": readiness}
    assert probes(livenessProbe={"enabled": False}, startupProbe={"enabled": False, "periodSeconds": 1}) == {"readinessProbe": readiness}
    assert probes(livenessProbe={"tcpSocket": {"port": 1}}, readinessProbe={"enabled": True, "timeoutSeconds": 9},
                  startupProbe={"failureThreshold": 7}) == {
        "livenessProbe": {"tcpSocket": {"port": 1}, "timeoutSeconds": 5}, "readinessProbe": {**readiness, "timeoutSeconds": 9},
        "startupProbe": {**readiness, "httpGet": {"path": started, "port": port}, "failureThreshold": 7}}


def test_topology_spread_replaces_the_preferences_but_not_the_requirement() -> None:
    racks = {"topologyKey": "rack", "maxSkew": 2, "whenUnsatisfiable": "DoNotSchedule"}
    machines = {**racks, "topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"team": "a"}}}
    spread = {"topologySpreadConstraints": [racks, machines]}
    member, proxy = pod_templates(render({"members": {**spread, "requireSeparateMachines": True}, "proxy": spread}))
    members, proxies = ({"labelSelector": {"matchLabels": pod["metadata"]["labels"]}} for pod in (member, proxy))
    assert proxy["spec"]["topologySpreadConstraints"] == [racks | proxies, machines]
    assert member["spec"]["topologySpreadConstraints"] == [machines | members | {"maxSkew": 1, "minDomains": 64}, racks | members]


@pytest.mark.parametrize("name", ["node", "sentinel", "proxy", "backup"])
def test_extra_variables_reach_only_their_container(name: str) -> None:
    def containers(values: dict) -> dict[str, dict]:
        objects = render({**BACKUP, name: {**BACKUP.get(name, {}), **values}})
        return {**containers_of(objects), "backup": all_pods(objects)[2]["spec"]["containers"][0]}

    variables = [{"name": "TZ", "value": "no"}, {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}]
    sources, expected = [{"secretRef": {"name": "more"}}], containers({})
    expected[name] |= {"env": expected[name].get("env", []) + variables, "envFrom": sources}
    assert containers({"extraEnv": variables, "extraEnvFrom": sources}) == expected


@pytest.mark.parametrize("metadata", [{}, {"annotations": {"snapshots": "daily"}, "labels": {"tier": "1"}}])
def test_the_volumes_have_only_their_own_annotations_and_labels(metadata: dict) -> None:
    (claim,) = render({"persistence": metadata})["StatefulSet", "shop-holdfast"]["spec"]["volumeClaimTemplates"]
    assert claim["metadata"] == {"name": "data", **metadata}


def test_the_defaults_keep_the_mode_the_redis_version_and_the_scrapes_of_an_existing_release() -> None:
    """Argo CD cannot tell an upgrade from an installation, so these defaults can never change."""
    objects = render({"monitoring": {"podMonitor": True}})
    assert not re.search("strict.mode|redis.version|http.password|authorization", json.dumps(list(objects.values())), re.I)


@pytest.mark.parametrize("values, replicates", [({}, True), ({"replicateSettings": False}, False)])
def test_settings_are_replicated_without_a_line_that_an_older_node_would_refuse(values: dict, replicates: bool) -> None:
    objects = render(values)
    assert ({"name": "HOLDFAST_REPLICATE_SETTINGS", "value": "yes"} in containers_of(objects)["node"]["env"]) == replicates
    assert "replicate-settings" not in objects["ConfigMap", "shop-holdfast"]["data"]["node.conf"]


@pytest.mark.parametrize("auth, name, key", [({"password": "a"}, "shop-holdfast-http", "password"),
                                             ({"existingSecret": "own", "existingSecretKey": "token"}, "own", "token")])
def test_the_servers_and_the_pod_monitor_share_the_http_password(auth: dict, name: str, key: str) -> None:
    objects = render({"monitoring": {"podMonitor": True, "auth": {"enabled": True, **auth}}})
    volume = {"name": "http", "secret": {"secretName": name, "items": [{"key": key, "path": "password"}]}}
    assert all(volume in pod["spec"]["volumes"] for pod in pod_templates(objects))
    endpoints = objects["PodMonitor", "shop-holdfast"]["spec"]["podMetricsEndpoints"]
    assert [each["authorization"] for each in endpoints] == [{"type": "Bearer", "credentials": {"name": name, "key": key}}] * 3
    assert objects.get(("Secret", "shop-holdfast-http"), {}).get("data") == ({"password": "YQ=="} if "password" in auth else None)


def test_extra_volumes_containers_and_objects() -> None:
    volume, mount, container = {"name": "more", "emptyDir": {}}, {"name": "more", "mountPath": "/more"}, {"name": "agent", "image": "agent"}
    extras, mounts = {"extraVolumes": [volume], "extraContainers": [container]}, {"extraVolumeMounts": [mount]}
    objects = render({
        "members": {**extras, "extraInitContainers": [{"name": "first"}]}, "proxy": {**extras, **mounts}, "node": mounts, "sentinel": mounts,
        "extraObjects": [{"kind": "Secret", "metadata": {"name": "{{ .Release.Name }}-a"}}, "kind: Secret\nmetadata: {name: b}"],
    })
    member, proxy = (pod["spec"] for pod in pod_templates(objects))
    for spec in (member, proxy):
        assert volume in spec["volumes"] and mount in spec["containers"][0]["volumeMounts"] and spec["containers"][1] == container
    assert member["initContainers"][0] == {"name": "first"} and mount in member["initContainers"][1]["volumeMounts"]
    assert {("Secret", "shop-a"), ("Secret", "b")} <= set(objects)


def test_all_services_lead_to_a_single_pod() -> None:
    objects = render({"replicas": 1})
    assert ("Deployment", "shop-holdfast-proxy") not in objects
    members = objects["StatefulSet", "shop-holdfast"]["spec"]
    assert members["replicas"] == 1
    assert [each["spec"]["selector"] for (kind, _), each in objects.items() if kind == "Service"] == [members["selector"]["matchLabels"]] * 5


def test_the_unused_defaults_of_the_hourly_backup_are_accepted() -> None:
    """`helm upgrade --reuse-values` brings them from 0.6.0."""
    assert render({"backup": {"schedule": "", "timeoutSeconds": 3600, "reader": False}}) == render({})
    assert render({"backup": dict.fromkeys(("schedule", "timeoutSeconds", "reader"))}) == render({})


def test_values_that_an_older_release_does_not_have_may_be_missing() -> None:
    newer = ("nameOverride", "commonLabels", "commonAnnotations", "service", "serviceAccount", "extraObjects", "backup", "sites",
             "redisVersion", "replicateSettings")
    container = dict.fromkeys(("extraEnv", "extraEnvFrom", "livenessProbe", "readinessProbe", "startupProbe"))
    spread = {"topologySpreadConstraints": None}
    assert render({**dict.fromkeys(newer), "node": container, "sentinel": container, "proxy": container | spread, "members": spread,
                   "persistence": {"annotations": None, "labels": None}, "monitoring": {"auth": None}}) == render({})


@pytest.mark.parametrize("size, warns", [("8Gi", True), ("0.1Ti", False)])
def test_the_notes_warn_of_a_volume_that_the_dataset_can_fill(size: str, warns: bool) -> None:
    values = {"node": {"resources": {"limits": {"memory": "32Gi"}}}, "persistence": {"size": size}}
    done = helm("install", "--dry-run=client", "shop", values=values)
    assert done.returncode == 0 and ("can fill its volume" in done.stdout) == warns, done.stderr


def test_the_chart_has_the_alerts_and_the_dashboard():
    objects = render(EVERYTHING)
    assert objects["PrometheusRule", "shop-holdfast"]["spec"] == yaml.safe_load((ROOT / "deploy/prometheus/alerts.yml").read_text())
    dashboard = objects["ConfigMap", "shop-holdfast-dashboard"]["data"]["holdfast.json"]
    assert json.loads(dashboard) == json.loads((ROOT / "deploy/grafana/holdfast.json").read_text())


def test_monitoring_and_the_network_policy_cover_every_port():
    objects = render(EVERYTHING)
    ports = {port["name"]: port["containerPort"] for pod in all_pods(objects)
             for container in pod["spec"]["containers"] + pod["spec"].get("initContainers", []) for port in container["ports"]}
    scraped = {endpoint["port"] for endpoint in objects["PodMonitor", "shop-holdfast"]["spec"]["podMetricsEndpoints"]}
    assert scraped == {name for name in ports if name.endswith("-http")}
    rules = objects["NetworkPolicy", "shop-holdfast"]["spec"]["ingress"]
    assert {port["port"] for rule in rules for port in rule["ports"]} == set(ports.values()) and all(rule["from"] for rule in rules)


def test_the_chart_and_its_guide_have_the_projects_version():
    version = re.search(r"^project\(holdfast VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.M)[1]
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["version"] == chart["appVersion"] == version
    assert f"holdfast:{version}\n" in (ROOT / "docs/operating/kubernetes.md").read_text()
