"""An empty Apache Kafka cluster on loopback whose brokers can be killed and restarted.

    with Cluster(folder, brokers=3) as cluster:
        ... cluster.bootstrap ...
        cluster.kill(1)
        cluster.start(1)

As a program, `cluster.py FOLDER` prints the address of one broker and runs it until interrupted.
"""
import base64
import pathlib
import signal
import socket
import struct
import subprocess
import sys
import time
import uuid

import kafka


class Cluster:
    """Each node is a broker and a controller. `settings` override broker properties.

    `users` ({name: password}) adds a SASL PLAIN listener at `sasl_bootstrap`. Those users have no permissions
    until ACLs grant them; clients of `bootstrap` may do everything. The listener also accepts unsigned
    OAUTHBEARER tokens.
    """

    @staticmethod
    def command(properties):
        return kafka.command("kafka.Kafka", properties, heap="512m")

    def __init__(self, folder, brokers=1, settings=None, users=None):
        self.folders = [pathlib.Path(folder, f"broker-{node}") for node in range(brokers)]
        ports = kafka.free_ports(3 * brokers)
        self.ports, self._controller_ports, self._sasl_ports = ports[0::3], ports[1::3], ports[2::3]
        self.bootstrap = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.sasl_bootstrap = ",".join(f"127.0.0.1:{port}" for port in self._sasl_ports)
        self.processes = {}
        for node, path in enumerate(self.folders):
            path.mkdir(parents=True)
            merged = self._settings(node, users) | (settings or {})
            (path / "server.properties").write_text("".join(f"{name}={value}\n" for name, value in merged.items()))

    def _settings(self, node, users):
        replicas = min(3, len(self.ports))
        listeners = f"PLAINTEXT://127.0.0.1:{self.ports[node]}"
        security = {}
        if users:
            listeners += f",SASL_PLAINTEXT://127.0.0.1:{self._sasl_ports[node]}"
            accounts = " ".join(f'user_{name}="{password}"' for name, password in users.items())
            security = {
                "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER", "super.users": "User:ANONYMOUS",
                "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "listener.name.sasl_plaintext.plain.sasl.jaas.config":
                    f"org.apache.kafka.common.security.plain.PlainLoginModule required {accounts};",
                "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config":
                    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
                    'unsecuredLoginStringClaim_sub="broker";',
            }
        return security | {
            "process.roles": "broker,controller", "node.id": node, "log.dirs": self.folders[node] / "log",
            "controller.quorum.voters":
                ",".join(f"{voter}@127.0.0.1:{port}" for voter, port in enumerate(self._controller_ports)),
            "listeners": f"{listeners},CONTROLLER://127.0.0.1:{self._controller_ports[node]}",
            "advertised.listeners": listeners, "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
            "default.replication.factor": replicas, "min.insync.replicas": min(2, replicas),
            "offsets.topic.replication.factor": replicas, "offsets.topic.num.partitions": replicas,
            "transaction.state.log.replication.factor": replicas, "transaction.state.log.num.partitions": replicas,
            "transaction.state.log.min.isr": min(2, replicas),
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": 1000,
            "group.initial.rebalance.delay.ms": 0, "group.min.session.timeout.ms": 500,
            "broker.heartbeat.interval.ms": 500, "broker.session.timeout.ms": 4000,
            # Tests use timestamps from 1970, which retention would delete.
            "log.initial.task.delay.ms": 86400000, "log.retention.check.interval.ms": 86400000,
            "log.cleaner.dedupe.buffer.size": 4194304, "log.index.size.max.bytes": 262144,
            "num.network.threads": 1, "num.io.threads": 2, "background.threads": 2, "group.coordinator.threads": 1,
        }

    def __enter__(self):
        cluster_id = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")
        try:
            for path in self.folders:
                kafka.run("kafka.tools.StorageTool", "format", f"--cluster-id={cluster_id}",
                          "--config", str(path / "server.properties"))
            self.start(*range(len(self.ports)))
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for node in list(self.processes):
            self.kill(node)

    def start(self, *nodes):
        """Starts the nodes (default: the first) and waits until they serve requests."""
        nodes = nodes or (0,)
        for node in nodes:
            command = self.command(str(self.folders[node] / "server.properties"))
            with open(self.folders[node] / "broker.out", "ab") as output:
                self.processes[node] = subprocess.Popen(command, stdout=output, stderr=subprocess.STDOUT)
        deadline = time.monotonic() + kafka.TIMEOUT
        for node in nodes:
            while not self._responds(node):
                if self.processes[node].poll() is not None or time.monotonic() > deadline:
                    raise AssertionError(f"broker {node} did not start\n{self.output(node)[-6000:]}")
                time.sleep(0.1)

    def _responds(self, node):
        api_versions_request = struct.pack(">ihhih", 10, 18, 0, 1, -1)
        try:
            with socket.create_connection(("127.0.0.1", self.ports[node]), timeout=2) as connection:
                connection.sendall(api_versions_request)
                return bool(connection.recv(4096))
        except OSError:
            return False

    def kill(self, node=0, signal_number=signal.SIGKILL):
        process = self.processes.pop(node)
        process.send_signal(signal_number)
        process.wait(kafka.TIMEOUT)

    def restart(self, node=0):
        self.kill(node)
        self.start(node)

    def output(self, node=0):
        return (self.folders[node] / "broker.out").read_text(errors="replace")

    def tool(self, main, *arguments):
        """Runs a Kafka tool against the cluster and returns its standard output as bytes."""
        return kafka.run(main, "--bootstrap-server", self.bootstrap, *arguments)[0]


if __name__ == "__main__":
    for stop in (signal.SIGINT, signal.SIGTERM):
        signal.signal(stop, lambda *_: sys.exit())
    with Cluster(sys.argv[1]) as running:
        print(running.bootstrap, flush=True)
        signal.pause()
