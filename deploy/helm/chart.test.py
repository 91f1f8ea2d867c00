"""The chart in a real kube-apiserver, and its pod's command line in real nodes. No pod runs."""

import base64
import json
import os
import re
import secrets
import shutil
import socket
import subprocess
import sys
import unittest
import urllib.request
from pathlib import Path

from nodes import PROGRAMS, StoreTest, eventually
from servers import Server

CHART = Path(__file__).resolve().parent / "troupe"
TOOLS = ["helm", "kubectl", "kube-apiserver", "etcd", "openssl"]
VALUES = {"image": "shop:1", "store": "postgresql://shop@db/shop", "keysSecret": "shop-keys"}
AUTOSCALER = {"pool": "renderers", "jobsPerPod": 20, "replicasMax": 30}
IN_ZONE = {"matchExpressions": [{"key": "zone", "operator": "In", "values": ["a"]}]}
PLACEMENT = {
    "nodeSelector": {"disk": "fast"},
    "tolerations": [{"key": "reserved", "operator": "Exists"}],
    "affinity": {
        "nodeAffinity": {
            "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [IN_ZONE]}
        }
    },
    "serviceAccountName": "shop",
}
PASSWORD = "it's $ecret"


def run(*words, **options):
    return subprocess.run(words, capture_output=True, text=True, **options)


def output(*words, **options):
    done = run(*words, **options)
    assert done.returncode == 0, f"{words}: {done.stderr}"
    return done.stdout


def helm(*words, **values):
    return run("helm", *words, CHART, "--values", "-", input=json.dumps(VALUES | values))


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as holder:
        return holder.getsockname()[1]


def read_object(kind, name):
    return json.loads(output("kubectl", "get", kind, name, "-ojson"))


def secret_files(name):
    data = read_object("secret", name)["data"]
    return {key: base64.b64decode(value).decode() for key, value in data.items()}


class Chart(StoreTest):
    def setUp(self):
        super().setUp()
        # Neither helm nor kubectl may find a cluster of the user.
        for key in [key for key in os.environ if key.startswith(("HELM_", "KUBE"))]:
            del os.environ[key]
        os.environ.update(KUBECONFIG=f"{self.folder}/kubeconfig", HOME=str(self.folder))

    def launch(self, *words, **options):
        log = self.enterContext(Path("log").open("a"))
        process = subprocess.Popen(words, stdout=log, stderr=log, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def start_api_server(self):
        clients, peers = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        self.launch(
            "etcd",
            f"--listen-client-urls={clients}",
            f"--advertise-client-urls={clients}",
            f"--listen-peer-urls={peers}",
        )
        port, token = free_port(), secrets.token_hex()
        Path("tokens").write_text(f"{token},admin,1,system:masters\n")
        output("openssl", "genrsa", "-out", "accounts.key", "2048")
        self.launch(
            "kube-apiserver",
            f"--etcd-servers={clients}",
            f"--secure-port={port}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            "--cert-dir=certificates",
            "--token-auth-file=tokens",
            "--authorization-mode=RBAC",
            "--service-account-issuer=test",
            "--service-account-key-file=accounts.key",
            "--service-account-signing-key-file=accounts.key",
        )
        server = [f"--server=https://127.0.0.1:{port}"]
        server += ["--certificate-authority=certificates/apiserver.crt"]
        for words in (
            ["set-cluster", "test", *server],
            ["set-credentials", "test", f"--token={token}"],
            ["set-context", "test", "--cluster=test", "--user=test", "--namespace=shop"],
            ["use-context", "test"],
        ):
            output("kubectl", "config", *words)
        eventually(lambda: run("kubectl", "get", "--raw=/readyz").returncode == 0, "the server")
        output("kubectl", "create", "namespace", "shop")
        restricted = "pod-security.kubernetes.io/enforce=restricted"
        output("kubectl", "label", "namespace", "shop", restricted)
        output("kubectl", "create", "serviceaccount", "default")

    def admit(self, spec):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "shop-0"}, "spec": spec}
        return run("kubectl", "create", "--dry-run=server", "-f-", input=json.dumps(pod))

    def mount_keys(self, spec):
        volume = next(volume["projected"] for volume in spec["volumes"] if volume["name"] == "keys")
        Path("mounted").mkdir()
        for secret in (source["secret"] for source in volume["sources"]):
            files = secret_files(secret["name"])
            for item in secret["items"]:
                if item["key"] in files or not secret.get("optional"):
                    path = Path("mounted", item["path"])
                    path.write_text(files[item["key"]])
                    # In a pod they belong to root. Other owners may not share them with a group.
                    path.chmod(volume["defaultMode"] & ~(0o040 if os.geteuid() else 0))
        return sorted(os.listdir("mounted"))

    def start_node(self, container, name, host, seed):
        """Does what a kubelet would, with an address of loopback for the pod."""
        fields = {"metadata.name": name, "status.podIP": host}
        variables = {}
        for variable in container["env"]:
            source = variable.get("valueFrom", {})
            if secret := source.get("secretKeyRef"):
                variable["value"] = secret_files(secret["name"])[secret["key"]]
            elif source:
                variable["value"] = fields[source["fieldRef"]["fieldPath"]]
            variables[variable["name"]] = variable["value"]
        mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
        variables["TROUPE_KEYS"] = variables["TROUPE_KEYS"].replace(mounts["keys"], "mounted")
        words = [
            re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], word)
            .replace("0.0.0.0", host)
            .replace(f"--keys={mounts['keys']}", "--keys=mounted")
            .replace("dns://shop-nodes:", f"dns://{seed}:")
            for word in container["args"]
        ]
        node = self.launch(*container["command"], *words, env=variables | {"PATH": str(PROGRAMS)})
        self.addCleanup(node.wait)
        self.addCleanup(node.terminate)  # a kill would end only the witness
        return node, variables

    def run_nodes(self, container):
        hosts = [f"127.75.{os.getpid() % 256}.{number}" for number in (1, 2, 3)]
        nodes = [self.start_node(container, f"shop-{i}", hosts[i], hosts[0]) for i in range(3)]

        def troupe(*words):
            server = ["-s", f"{hosts[0]}:7400", "--timeout=60s"]
            return output(PROGRAMS / "troupe", *server, *words, env=nodes[0][1])

        troupe("wait", "--for", "nodes=3")
        self.assertEqual(troupe("node", "ls", "-oname").split(), ["shop-0", "shop-1", "shop-2"])
        ports = {port["name"]: port["containerPort"] for port in container["ports"]}
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for kind in ("startupProbe", "livenessProbe", "readinessProbe"):
            probe = container[kind]["httpGet"]
            with direct.open(f"http://{hosts[1]}:{ports[probe['port']]}{probe['path']}") as answer:
                self.assertEqual(answer.status, 200)
        troupe("ask", "counter/a", "Increment", '{"by": 7}')
        nodes[2][0].terminate()
        self.assertEqual(nodes[2][0].wait(), 0)
        self.assertEqual(troupe("ask", "counter/a", "Get"), "7\n")
        self.assertIn("counter/a", troupe("store", "export"))

    def test_a_restricted_namespace_admits_the_pod_and_nodes_run_with_its_settings(self):
        database = Server(self)
        database.sql(
            f"CREATE ROLE shop LOGIN PASSWORD $p${PASSWORD}$p$;"
            "CREATE SCHEMA shop AUTHORIZATION shop"
        )
        (database.data / "pg_hba.conf").write_text("local all all scram-sha-256\n")
        database.crash()
        database.start()
        self.start_api_server()
        for name, role in (("shop-1", "member"), ("billing", "operate"), ("grafana", "observe")):
            output(PROGRAMS / "troupe", "keys", "add", name, role, "--keys", "keys")
        create_secret = ["kubectl", "create", "secret", "generic"]
        output(*create_secret, "shop-keys", "--from-file=keys")
        output(*create_secret, "shop-db", f"--from-literal=password={PASSWORD}")

        values = {"store": database.url("shop"), "passwordSecret": "shop-db", "gateway": True}
        installed = helm("install", "shop", **values)
        self.assertEqual((installed.returncode, installed.stderr), (0, ""))
        values |= {"image": "shop:2", "drainSeconds": 60, "args": ["--workers=1"]}
        values |= {"program": "trouped", "keyFiles": ["billing.key", "allow", "cluster.pub"]}
        upgraded = helm("upgrade", "shop", **values, env=[{"name": "TROUPE_DEMO", "value": "1"}])
        self.assertEqual((upgraded.returncode, upgraded.stderr), (0, ""))

        template = read_object("statefulset", "shop")["spec"]["template"]
        spec, labels = template["spec"], template["metadata"]["labels"]
        self.assertEqual(self.admit(spec).stderr, "")
        self.assertIn("violates PodSecurity", self.admit(spec | {"securityContext": {}}).stderr)
        self.assertEqual(spec["terminationGracePeriodSeconds"], 90)
        self.assertEqual(read_object("pdb", "shop")["spec"]["selector"]["matchLabels"], labels)
        self.assertEqual(read_object("service", "shop")["spec"]["selector"], labels)
        seeds = read_object("service", "shop-nodes")["spec"]
        self.assertEqual((seeds["selector"], seeds["publishNotReadyAddresses"]), (labels, True))
        self.assertEqual(
            self.mount_keys(spec),
            ["allow", "billing.key", "cluster.key", "cluster.pub", "shop-1.key"],
        )
        self.run_nodes(spec["containers"][0])

    def test_an_upgrade_keeps_the_pods_that_the_autoscaler_has_added(self) -> None:
        def pods_after_upgrade(*flags: str, **values: object) -> int:
            done = helm("upgrade", "--install", "shop", *flags, **values)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            return int(read_object("statefulset", "shop")["spec"]["replicas"])

        self.start_api_server()
        self.assertEqual(pods_after_upgrade(autoscaler=AUTOSCALER, drainSeconds=3600), 3)
        spec = read_object("hpa", "shop")["spec"]
        self.assertEqual((spec["minReplicas"], spec["maxReplicas"]), (3, 30))
        metric = spec["metrics"][0]["external"]
        self.assertEqual(metric["metric"]["selector"]["matchLabels"], {"receiver": "renderers"})
        self.assertEqual(metric["target"], {"type": "AverageValue", "averageValue": "20"})
        adapter = (CHART.parent / "prometheus-adapter.yaml").read_text()
        self.assertIn(f"{{as: {metric['metric']['name']}}}", adapter)

        target = spec["scaleTargetRef"]
        output("kubectl", "scale", target["kind"], target["name"], "--replicas=7")
        self.assertEqual(pods_after_upgrade(autoscaler=AUTOSCALER, image="shop:2"), 7)
        stopped = {"autoscaler": AUTOSCALER, "replicas": 0}
        self.assertEqual(pods_after_upgrade("--force-conflicts", **stopped), 0)
        self.assertEqual(output("kubectl", "get", "hpa", "-oname"), "")

    def test_an_upgrade_recovers_from_kubectl_scale(self) -> None:
        self.start_api_server()
        helm("install", "shop").check_returncode()
        output("kubectl", "scale", "statefulset", "shop", "--replicas=7")
        self.assertIn(".spec.replicas", helm("upgrade", "shop", "--reuse-values").stderr)
        for flags, pods in (["--force-conflicts"], 5), ([], 4):
            helm("upgrade", "shop", "--reuse-values", *flags, replicas=pods).check_returncode()
            self.assertEqual(read_object("statefulset", "shop")["spec"]["replicas"], pods)

    def test_an_upgrade_that_reuses_older_values_gets_defaults_and_takes_new_values(self) -> None:
        def pod_after_upgrade(**values: object) -> dict:
            done = helm("upgrade", "shop", "--reuse-values", **values)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            return read_object("statefulset", "shop")["spec"]["template"]["spec"]

        self.start_api_server()
        output("kubectl", "create", "serviceaccount", "shop")
        older = shutil.copytree(CHART, Path("older"))
        added = "|".join(["keyFiles", "pauseSeconds", "volumes", "volumeMounts", *PLACEMENT])
        defaults = (older / "values.yaml").read_text()
        (older / "values.yaml").write_text(re.sub(rf"(?m)^({added}):.*", "", defaults))
        output("helm", "install", "shop", older, "--values", "-", input=json.dumps(VALUES))
        (container,) = pod_after_upgrade(image="shop:2")["containers"]
        self.assertEqual(container["readinessProbe"]["initialDelaySeconds"], 10)

        volume = {"name": "ca", "configMap": {"name": "db-ca", "defaultMode": 420}}
        mount = {"name": "ca", "mountPath": "/ca"}
        spec = pod_after_upgrade(
            **PLACEMENT,
            pauseSeconds=0,
            volumes=[volume],
            volumeMounts=[mount],
            keyFiles=["admin.key"],
        )
        (container,) = spec["containers"]
        self.assertEqual({key: spec[key] for key in PLACEMENT}, PLACEMENT)
        self.assertEqual((spec["volumes"][-1], container["volumeMounts"][-1]), (volume, mount))
        self.assertNotIn("initialDelaySeconds", container["readinessProbe"])
        self.assertIn({"name": "TROUPE_KEYS", "value": "/keys"}, container["env"])
        self.assertEqual(self.admit(spec).stderr, "")

    def test_it_warns_of_pods_without_a_memory_limit(self) -> None:
        for limits, warns in (({}, True), ({"cpu": 1}, True), ({"memory": "1Gi"}, False)):
            done = helm("install", "--dry-run=client", "notes", resources={"limits": limits})
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual("no memory limit" in done.stdout, warns, limits)

    def test_pools_of_commands_become_variables(self) -> None:
        pools = {
            "a": {"command": ["echo", "it's $(HOME)"], "workers": 2, "later-codes": [69, 75]},
            "b": {"command": "wc {file}", "env": ["A=1,2", "B"]},
            "c": {"command": ["seq", 0.5, 2000000]},
        }
        rendered = helm("template", "shop", pools=pools).stdout
        found = dict(re.findall(r'name: (TROUPE_POOL\w*), value: (".*")', rendered))
        self.assertEqual(
            {name: json.loads(text).splitlines() for name, text in found.items()},
            {
                "TROUPE_POOL": [
                    r"a='echo' 'it'\''s $$(HOME)'",
                    "b=wc {file}",
                    "c='seq' '0.5' '2000000'",
                ],
                "TROUPE_POOL_OPTION": [
                    "a.later-codes=69,75",
                    "a.workers=2",
                    "b.env=A=1,2",
                    "b.env=B",
                ],
            },
        )

    def test_the_linter_finds_nothing(self):
        linted = helm("lint", "--strict", autoscaler=AUTOSCALER)
        self.assertEqual(linted.returncode, 0, linted.stdout)

    def test_wrong_values_are_named(self):
        for key, value in (
            ("image", ""),
            ("store", ""),
            ("store", "/var/lib/store"),
            ("keysSecret", ""),
            ("drainSeconds", "20s"),
            ("pauseSeconds", "10s"),
            ("keyFiles", ["../admin.key"]),
            ("cluster", "my shop"),
            ("replica", 5),
            ("pools", {"thumbs": {"workers": 2}}),
            ("autoscaler", {"pool": "renderers"}),
            ("autoscaler", AUTOSCALER | {"pool": "render/*"}),
            ("autoscaler", AUTOSCALER | {"replicasMax": 2}),
        ):
            with self.subTest(key=key, value=value):
                rendered = helm("template", "shop", **{key: value})
                self.assertNotEqual(rendered.returncode, 0)
                self.assertIn(key, rendered.stderr)


if missing := [tool for tool in TOOLS if not shutil.which(tool)]:
    sys.exit(f"These programs are not on the PATH: {' '.join(missing)}. See deploy/README.md.")
unittest.main()
