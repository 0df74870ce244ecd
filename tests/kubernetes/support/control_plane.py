"""Configures and starts Kubernetes in the bed's namespaces, and gives tests access to its API."""

import functools
import json
import os
import pathlib
import secrets
import ssl
import subprocess
import tarfile
import urllib.request

import yaml

from harness import BIN, ROOT, poll
from images import image_of
from isolation import BRIDGE, HOST_NAME, MACHINE, POD_NETWORK, SERVICE_NETWORK

CONFIG = pathlib.Path("/run/bed")
KUBECONFIG, CERTIFICATE, KEY, TOKENS = (CONFIG / name for name in ("kubeconfig", "api.crt", "api.key", "tokens"))
ENVIRONMENT = {"KUBECONFIG": str(KUBECONFIG), "HOME": "/var/lib/home", "TMPDIR": "/var/lib/home", "LC_ALL": "C.UTF-8",
               "PYTHONDONTWRITEBYTECODE": "1"}
API = f"https://{MACHINE}:6443"
# Both domains have the same names. The second is behind a cache of 30 s, as in most clusters.
DIRECT_DOMAIN, CACHED_DOMAIN = "cluster.local", "cached.local"
REPOSITORY, REDIS_IMAGE, PAUSE_IMAGE = "registry.example.com/holdfast", "localhost/redis:bed", "localhost/pause:bed"
PREVIOUS_TAG = "previous"
SERVERS = ("holdfast-node", "holdfast-sentinel")
# The guide's commands and the backups use these.
TOOLS = ("redis-cli", "date", "find", "grep", "ls", "mktemp", "mv", "rclone", "rm", "sed", "sh", "sleep", "sort", "sync", "tail", "tar",
         "test", "timeout", "xargs")
ADDRESSES = pathlib.Path("/var/lib/cni/networks/bed")  # a file for each address that a pod has
# On a real cluster, the control plane and Helm have other machines. Here they must not take the processor from the pods.
YIELDING = ("nice", "-n", "10")
_children = {}


@functools.cache
def _credentials():
    return TOKENS.read_text().partition(",")[0], ssl.create_default_context(cafile=CERTIFICATE)


def open_api(path, method="GET", body=None, timeout=60):
    token, context = _credentials()
    headers = {"Authorization": f"Bearer {token}", "Content-Type": f"application/{'merge-patch+' * (method == 'PATCH')}json"}
    request = urllib.request.Request(API + path, json.dumps(body).encode() if body else None, headers, method=method)
    return urllib.request.urlopen(request, context=context, timeout=timeout)


def api(path, method="GET", body=None):
    with open_api(path, method, body) as response:
        return json.load(response)


def process_id(program):
    return int((CONFIG / f"{program}.pid").read_text())


def _wait(condition, what):
    """Gives up immediately if one of the cluster's programs has exited."""

    def check():
        for program, child in _children.items():
            if child.poll() is not None:
                raise SystemExit(f"{program} has exited, so the bed cannot start. See build/logs/kubernetes/{program}.log.")
        return condition()

    poll(check, 180, what, 0.3)


def _write(name, content):
    path = CONFIG / name
    path.parent.mkdir(exist_ok=True)
    path.write_text(content if isinstance(content, str) else json.dumps(content))
    return path


def _spawn(program, **options):
    flags = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
    with open(f"/var/log/{program}.log", "w") as log:
        _children[program] = subprocess.Popen([*YIELDING, program, *flags], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                              cwd=CONFIG, start_new_session=True)
    _write(f"{program}.pid", str(_children[program].pid))


def _start_api_server():
    token = secrets.token_hex(16)
    _write(TOKENS.name, f"{token},tests,tests,system:masters\n")
    subprocess.run(["/usr/bin/openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=bed",
                    "-addext", f"subjectAltName=IP:{MACHINE}", "-keyout", KEY, "-out", CERTIFICATE],
                   check=True, capture_output=True)
    _write(KUBECONFIG.name, {
        "apiVersion": "v1", "kind": "Config", "current-context": "bed",
        "contexts": [{"name": "bed", "context": {"cluster": "bed", "user": "tests"}}],
        "clusters": [{"name": "bed", "cluster": {"server": API, "certificate-authority": str(CERTIFICATE)}}],
        "users": [{"name": "tests", "user": {"token": token}}],
    }).chmod(0o600)
    _spawn("etcd", data_dir="/run/etcd")
    _spawn("kube-apiserver", etcd_servers="http://127.0.0.1:2379", bind_address=MACHINE, advertise_address=MACHINE,
           tls_cert_file=CERTIFICATE, tls_private_key_file=KEY, token_auth_file=TOKENS, authorization_mode="RBAC",
           service_account_issuer=API, service_account_key_file=CERTIFICATE, service_account_signing_key_file=KEY,
           service_cluster_ip_range=SERVICE_NETWORK, kubelet_preferred_address_types="InternalIP")


def _ctr(*arguments, stdin=None):
    return subprocess.run(["ctr", "--namespace", "k8s.io", *arguments], input=stdin, stdout=subprocess.DEVNULL, check=True)


def _start_runtime():
    addresses = {"type": "host-local", "subnet": POD_NETWORK, "routes": [{"dst": SERVICE_NETWORK}]}
    bridge = {"type": "bridge", "bridge": BRIDGE, "isGateway": True, "hairpinMode": True, "ipam": addresses}
    network = _write("cni/bed.conflist", {"cniVersion": "1.0.0", "name": ADDRESSES.name, "plugins": [bridge]})
    unused = ["internal.v1.opt", *(f"snapshotter.v1.{name}" for name in ("aufs", "btrfs", "devmapper", "zfs"))]
    _spawn("containerd", config=_write("containerd.toml", f"""
        version = 2
        disabled_plugins = {json.dumps([f"io.containerd.{name}" for name in unused])}
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "{PAUSE_IMAGE}"
        cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{network.parent}"}}
        disable_apparmor = true
        disable_hugetlb_controller = true
        restrict_oom_score_adj = true
    """))
    _wait(pathlib.Path("/run/containerd/containerd.sock").exists, "containerd listens")
    _ctr("images", "import", "-", stdin=image_of(PAUSE_IMAGE, ["/usr/bin/sleep"], ["sleep", "infinity"]))
    _ctr("images", "import", "-", stdin=image_of(REDIS_IMAGE, ["/usr/bin/redis-server", "/usr/bin/redis-cli", "/usr/bin/tar"]))
    name = f"{REPOSITORY}:{yaml.safe_load((ROOT / 'deploy/helm/Chart.yaml').read_text())['appVersion']}"
    if saved := os.environ.get("HOLDFAST_IMAGE"):
        _ctr("images", "import", saved)
        with tarfile.open(saved) as archive:
            tag = json.load(archive.extractfile("manifest.json"))[0]["RepoTags"][0]
        _ctr("images", "tag", "--force", tag if "/" in tag else f"docker.io/library/{tag}", name)
    else:
        programs = [*(BIN / program for program in (*SERVERS, "holdfast")), *(f"/usr/bin/{tool}" for tool in TOOLS)]
        _ctr("images", "import", "-", stdin=image_of(name, programs))
    previous = f"{REPOSITORY}:{PREVIOUS_TAG}"
    if directory := os.environ.get("HOLDFAST_PREVIOUS_BIN"):
        _ctr("images", "import", "-", stdin=image_of(previous, [f"{directory}/{server}" for server in SERVERS]))
    else:
        _ctr("images", "tag", name, previous)


def _start_kubelet():
    config = _write("kubelet.json", {
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
        "address": MACHINE, "clusterDNS": [MACHINE], "clusterDomain": DIRECT_DOMAIN, "resolvConf": "",
        "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"},
        "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock", "volumePluginDir": "/var/lib/volume-plugins",
        # It must neither change the machine nor react to the state of its memory and disks.
        "protectKernelDefaults": True, "oomScoreAdj": 0, "makeIPTablesUtilChains": False, "failSwapOn": False,
        "evictionHard": {"memory.available": "0%"}, "imageGCHighThresholdPercent": 100, "localStorageCapacityIsolation": False,
    })
    _spawn("kubelet", kubeconfig=KUBECONFIG, config=config, node_ip=MACHINE, housekeeping_interval="60s")


def _start_name_server():
    def zone(name, *lines):
        return "\n".join([f"{name} {{", f"bind {MACHINE}", *lines, "}\n"])

    records = ("kubernetes {", f"kubeconfig {KUBECONFIG} bed", "pods insecure", "ttl 30", "}")
    zones = zone(DIRECT_DOMAIN, *records) + zone(CACHED_DOMAIN, "cache 30", *records) + zone(".", "template ANY ANY {", "rcode NXDOMAIN", "}")
    _spawn("coredns", conf=_write("Corefile", zones))


def _machine_is_ready():
    machine = api(f"/api/v1/nodes/{HOST_NAME}")
    return not machine["spec"].get("taints") and any(c["type"] == "Ready" and c["status"] == "True" for c in machine["status"]["conditions"])


def start():
    CONFIG.mkdir()
    os.mkdir(ENVIRONMENT["HOME"])
    _start_api_server()
    _start_runtime()
    _wait(lambda: open_api("/readyz").read(), "the API server is ready")
    controller = {"kubeconfig": KUBECONFIG, "leader_elect": "false", "secure_port": 0}
    _spawn("kube-controller-manager", **controller, root_ca_file=CERTIFICATE, service_account_private_key_file=KEY,
           flex_volume_plugin_dir="/var/lib/volume-plugins", pvclaimbinder_sync_period="2s")
    _spawn("kube-scheduler", **controller)
    _start_kubelet()
    _start_name_server()
    _wait(_machine_is_ready, "the kubelet is ready")
    # With zeros, it leaves the machine's connection tracking as it is.
    _spawn("kube-proxy", kubeconfig=KUBECONFIG, proxy_mode="nftables", cluster_cidr=POD_NETWORK, oom_score_adj=0,
           conntrack_max_per_core=0, conntrack_tcp_timeout_established=0, conntrack_tcp_timeout_close_wait=0)
    _wait(lambda: api("/api/v1/namespaces/default/serviceaccounts/default"), "the controllers are running")
