"""What the console refuses: requests without credentials, from other sites, and beyond the caller's ACLs."""
import re
import shutil
import ssl
import subprocess
import unittest
from pathlib import Path

from console_support import ConsoleCase, basic, bearer
from kafka.admin import (
    ACL,
    ACLOperation,
    ACLPermissionType,
    KafkaAdminClient,
    ResourcePattern,
    ResourceType,
)
from nodes import Nodes
from support import BIN, wait_until

USAGE = 2
POLICY = ("default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; "
          "frame-ancestors 'none'; base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'")
AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
WRITES = {"topics/orders/records": {"value": "x"},
          "groups/billing/reset": {"to": "earliest", "execute": True},
          "dead-letters/shipments.dlq/redrive": {"execute": True},
          "dead-letters/shipments.dlq/discard": {"execute": True}}


def demo_paths(route):
    """The paths of a route for the objects of console_demo."""
    if route.startswith("/apps/"):
        applications = ["shipping", "sales"] if route.endswith("/sessions") else ["sales"]
        return [re.sub(r"\{\w+\}", "customers", re.sub(r"\{\w+\}", one, route, count=1))[1:] for one in applications]
    topic = "shipments.dlq" if route.startswith("/dead-letters") else "orders"
    return [route.format(topic=topic, group="billing", subject="inventory-value", version=1, partition=0, offset=0)[1:]]


def demo_requests(routes):
    """(path, body) for every route that /info lists, so that a new route is tested too."""
    for method, route in map(str.split, routes):
        for path in demo_paths(route):
            yield path, WRITES[path] if method == "POST" else None


class Token(ConsoleCase):
    def test_every_route_needs_the_token_and_none_writes(self):
        console = self.start("console_demo", "--rate", "0")
        self.assertRegex(console.url.geturl(), r"^http://127\.0\.0\.1:\d+/#token=[0-9a-f]{48}$")
        info = console.get("info")
        self.assertEqual([info[key] for key in ("authentication", "user", "restricted", "writes")],
                         ["token", None, False, False])
        self.assertEqual(info["applications"], [{"id": "sales", "kind": "pipeline"},
                                                {"id": "shipping", "kind": "sessions"}])
        for path, body in [("info", None), *demo_requests(info["routes"])]:
            with self.subTest(path=path, body=body):
                for auth in ({}, bearer(""), bearer(console.token[:-1]), bearer(console.token + "0"),
                             basic("token", console.token), {"Cookie": f"token={console.token}"}):
                    reply = console.request(path, body, auth=auth)
                    self.assert_refused(reply, 401, "UNAUTHENTICATED")
                    self.assertEqual(reply.json["methods"], ["token"])
                    self.assertEqual(reply.headers["WWW-Authenticate"], 'Bearer realm="weir"')
                if body is None:
                    console.get(path)
                else:
                    self.assert_refused(console.request(path, body), 403, "READ_ONLY")
        self.assertFalse(console.get("groups/billing/reset", body={"to": "earliest"})["executed"])
        self.assert_refused(console.request("groups/billing/reset", {"to": "earliest", "execute": "true"}), 400,
                            "INVALID_REQUEST")
        self.assertEqual(console.output().count("result=READ_ONLY"), len(WRITES))
        self.assertNotIn("what=", console.output())
        self.assertEqual(console.get("groups/billing")["lag"], "25")
        self.assertEqual(console.get("topics/orders")["records"], "31")
        self.assertEqual(console.get("dead-letters/shipments.dlq")["pending"], "5")
        self.assertEqual(console.stop(), 0, console.output())

    def test_a_token_file_is_used_but_never_printed(self):
        self.weir("topic", "create", "t")
        console = self.start("weir", "console", "--listen", "0", "--token-file", self.write("token", "s" * 16 + "\n"))
        self.assertEqual(console.topics(auth=bearer("s" * 16)), ["t"])
        self.assertNotIn("s" * 16, console.output())
        self.assert_refused(console.request("info", auth=bearer("")), 401, "UNAUTHENTICATED")
        self.assert_refused(console.request("session", {"user": "", "password": "s" * 16}), 401, "UNAUTHENTICATED")

    def test_unsafe_settings_are_refused(self):
        self.weir("topic", "create", "t")
        for part, *arguments in (("unencrypted", "--listen", "0.0.0.0:0"),
                                 ("set a token file", "--listen", "0.0.0.0:0", "--allow-plaintext"),
                                 ("at least 16", "--listen", "0", "--token-file", self.write("short", "secret\n")),
                                 ("at least 16", "--listen", "0", "--token-file", self.write("empty", "")),
                                 ("wildcard", "--listen", "0", "--allowed-hosts", "*"),
                                 ("needs a certificate", "--listen", "0", "--key", "key.pem")):
            self.assert_fails(USAGE, part, arguments=("console", *arguments))
        self.assert_fails(USAGE, "require --console", arguments=("serve", "--listen", "0", "--console-allow-writes"))
        self.assert_fails(USAGE, "weir.console.allow.writes", arguments=(
            "serve", "--listen", "0", "--config", self.write("server", "weir.console.allow.write=true\n")))


class Browsers(ConsoleCase):
    def setUp(self):
        super().setUp()
        self.console = self.start("weir", "serve", "--listen", "0", "--console", "0", "--console-allow-writes",
                                  "--console-allowed-hosts", "Weir.example, other.example")
        self.weir("topic", "create", "t")

    def test_only_allowed_hosts_and_the_own_origin_are_answered(self):
        request, own = self.console.request, f"http://{self.console.url.netloc}"
        for path in ("/", "info"):
            for host in ("localhost:1", "[::1]", "weir.EXAMPLE:443", "other.example"):
                self.assertEqual(request(path, headers={"Host": host}).status, 200, host)
            for host in ("evil.example", "weir.example.evil.example", "127.0.0.1.evil.example", ""):
                self.assert_refused(request(path, headers={"Host": host}), 403, "FORBIDDEN")
        record = {"value": "secret value"}
        for headers in ({"Origin": "http://evil.example"}, {"Origin": "null"}, {"Origin": "http://127.0.0.1:1"},
                        {"Origin": "https://weir.example"}, {"Sec-Fetch-Site": "cross-site"},
                        {"Origin": own, "Sec-Fetch-Site": "same-site"}):
            self.assert_refused(request("topics/t/records", record, headers=headers), 403, "FORBIDDEN")
        self.assert_refused(request("info", headers={"Sec-Fetch-Site": "cross-site"}), 403, "FORBIDDEN")
        for content_type in ("text/plain", "application/x-www-form-urlencoded", "text/plain; application/json"):
            self.assert_refused(request("topics/t/records", record, headers={"Content-Type": content_type}), 415,
                                "INVALID_REQUEST")
        for body in ("", "[]", "{", '{"value":' + "[" * 100_000 + "]" * 100_000 + "}", {"execute": False}):
            self.assert_refused(request("topics/t/records", body), 400, "INVALID_REQUEST")
        self.assertEqual(self.weir("consume", "t"), b"")
        self.assertNotIn("result=OK", self.console.output())

        for headers in ({}, {"Origin": own, "Sec-Fetch-Site": "same-origin"},
                        {"Host": "weir.example", "Origin": "https://weir.example"}):
            self.console.get("topics/t/records", body=record, headers=headers)
        self.assertEqual(self.weir("consume", "t"), b"secret value\n" * 3)
        logged = self.console.output()
        self.assertEqual(len(re.findall(
            r'console write user=token host=127.0.0.1 path="/api/v1/topics/t/records" .* result=OK', logged)), 3)
        self.assertNotIn("secret value", logged)

    def test_every_response_has_the_policy_and_none_allows_other_origins(self):
        request, foreign = self.console.request, {"Origin": "http://evil.example"}
        page = request("/", auth={}, headers=foreign)
        replies = [page, request("/index.html", headers={"If-None-Match": page.headers["ETag"]}),
                   request("info", headers=foreign), request("info", auth={}), request("/../wal/lock"),
                   request("topics?limt=1"), request("info", method="PUT"),
                   request("info", method="OPTIONS", headers={**foreign, "Access-Control-Request-Method": "GET"})]
        self.assertEqual([reply.status for reply in replies], [200, 304, 200, 401, 404, 400, 405, 403])
        for reply in replies:
            self.assertEqual(reply.headers["Content-Security-Policy"], POLICY)
            self.assertEqual(reply.headers["X-Content-Type-Options"], "nosniff")
            self.assertEqual([name for name in reply.headers if re.match("(?i)access-control|set-cookie", name)], [])
        self.assertEqual(replies[2].headers["Cache-Control"], "no-store")
        self.assertEqual(page.text, (Path(__file__).parents[2] / "apps/lib/console/web/index.html").read_text("utf-8"))


class Users(ConsoleCase):
    def server_config(self, *users, more=""):
        self.users = str(Path(self.folder, "users"))
        for user in ("admin", *users):
            self.weir("user", "add", user, "--file", self.users, stdin=b"password\n")
        return self.write("server", f"listeners=SASL_PLAINTEXT://127.0.0.1:0\nweir.sasl.users.file={self.users}\n"
                          f"{AUTHORIZER}super.users=User:admin\n{more}")

    def allow(self, console, *rules):
        """Each rule is (user, operation, resource type, name)."""
        admin = KafkaAdminClient(bootstrap_servers=console.find(r"listening on (\S+)\n"),
                                 security_protocol="SASL_PLAINTEXT", sasl_mechanism="PLAIN",
                                 sasl_plain_username="admin", sasl_plain_password="password")
        self.addCleanup(admin.close)
        created = admin.create_acls([
            ACL(f"User:{user}", "*", ACLOperation[operation], ACLPermissionType.ALLOW,
                ResourcePattern(ResourceType[kind], name)) for user, operation, kind, name in rules])
        self.assertEqual(created["failed"], [])

    def test_every_route_applies_the_acls_of_its_caller(self):
        console = self.start("console_demo", "--rate", "0", "--console-allow-writes", "--server-config",
                             self.server_config("nobody", "viewer", "reader"))
        self.assertEqual(console.url.fragment, "")
        self.allow(console, ("viewer", "DESCRIBE", "TOPIC", "*"), ("viewer", "DESCRIBE", "GROUP", "*"),
                   ("viewer", "DESCRIBE", "CLUSTER", "kafka-cluster"), ("reader", "READ", "TOPIC", "orders"))
        admin, nobody, viewer, reader = (basic(user, "password") for user in ("admin", "nobody", "viewer", "reader"))
        names = r"orders|shipments|labels|inventory|billing|sales|shipping"
        contents = r"\b(eve|ada|bob|berlin|zeppelin|pigeon|Mill Lane|warehouse|a lot)\b"
        for path, body in [("info", None), *demo_requests(console.get("info", auth=admin)["routes"])]:
            with self.subTest(path=path, body=body):
                self.assert_refused(console.request(path, body, auth={}), 401, "UNAUTHENTICATED")
                reply = console.request(path, body, auth=nobody)
                if "/" in path or reply.status != 200:
                    self.assert_refused(reply, 403, "UNAUTHORIZED")
                else:
                    self.assertNotRegex(reply.text, names)
                reply = console.request(path, body, auth=viewer)
                self.assertIn(reply.status, (200, 403) if body is None else (403,), reply.text)
                self.assertNotRegex(reply.text, contents)
                if body is None:
                    console.get(path, auth=admin)
                else:
                    self.assert_refused(console.request(path, body, auth=reader), 403, "UNAUTHORIZED")
        self.assertEqual(console.topics(auth=reader), ["orders"])
        self.assertIn("berlin", console.request("topics/orders/records", auth=reader).text)
        console.get("topics/orders/chart?compare=shipments", auth=admin)
        self.assert_refused(console.request("topics/orders/chart?compare=shipments", auth=reader), 403, "UNAUTHORIZED")
        self.assertNotIn("billing", console.request("topics/orders", auth=reader).text)
        self.assertEqual(console.get("groups/billing", auth=viewer)["lag"], "25")
        self.assertEqual(console.get("dead-letters/shipments.dlq", auth=admin)["pending"], "5")
        self.assert_refused(console.request("topics/missing", auth=reader), 403, "UNAUTHORIZED")
        self.allow(console, ("reader", "READ", "TOPIC", "missing"), ("reader", "WRITE", "TOPIC", "orders"))
        for path in ("topics/missing", "topics/missing/records"):
            reply = console.request(path, auth=reader)
            self.assert_refused(reply, 404, "UNKNOWN_TOPIC_OR_PARTITION")
            self.assertNotRegex(reply.text, names)
        console.get("topics/orders/records", body={"value": "x"}, auth=reader)
        self.assertRegex(console.output(), r'console write user="User:reader" .* result=OK')

    def test_a_session_ends_with_its_password(self):
        config = self.server_config("alice")
        self.assert_fails(USAGE, "bypass", arguments=("serve", "--config", config, "--console", "0",
                                                      "--console-token-file", self.write("token", "s" * 16)))
        console = self.start("weir", "serve", "--config", config, "--console", "0")

        def sign_in(password):
            return bearer(console.get("session", body={"user": "alice", "password": password}, auth={})["token"])

        def assert_ended(auth):
            reply = console.request("info", auth=auth)
            self.assert_refused(reply, 401, "UNAUTHENTICATED")
            self.assertEqual(reply.json["methods"], ["password"])
            self.assertNotIn("Basic", reply.headers["WWW-Authenticate"])

        for user in ("alice", "mallory"):
            self.assert_refused(console.request("session", {"user": user, "password": "guess"}), 401, "UNAUTHENTICATED")
        assert_ended(basic("alice", "guess"))
        first, second = sign_in("password"), sign_in("password")
        info = console.get("info", auth=first)
        self.assertEqual([info[key] for key in ("authentication", "user", "restricted")],
                         ["password", "User:alice", True])
        console.get("session", method="DELETE", auth=first)
        assert_ended(first)
        console.get("info", auth=second)
        self.weir("user", "add", "alice", "--file", self.users, stdin=b"another\n")
        assert_ended(second)
        third = sign_in("another")
        self.weir("user", "delete", "alice", "--file", self.users)
        assert_ended(third)

    def test_a_node_applies_them_although_its_own_client_is_a_super_user(self):
        nodes = Nodes(self.folder, Path(BIN, "weir"), voters=1)
        config = self.server_config("alice", more="weir.inter.broker.username=admin\n"
                                    "weir.inter.broker.password=password\nweir.console.listen=0\n")
        console = self.start("weir", "serve", "--config", config, "--cluster-id", "test", "--node-id", "1",
                             "--voters", nodes.voters)
        admin, alice = basic("admin", "password"), basic("alice", "password")
        wait_until(lambda: console.request("cluster", auth=admin).status == 200)
        self.assert_refused(console.request("cluster", auth={}), 401, "UNAUTHENTICATED")
        self.assert_refused(console.request("cluster", auth=alice), 403, "UNAUTHORIZED")
        self.allow(console, ("alice", "DESCRIBE", "CLUSTER", "kafka-cluster"))
        wait_until(lambda: console.request("cluster", auth=alice).status == 200)

    def test_a_separate_console_lends_its_permissions_only_to_the_token(self):
        server = self.start("weir", "serve", "--config", self.server_config("alice"), "--console", "0")
        for topic in ("open", "closed"):
            self.weir("topic", "create", topic)
        self.allow(server, ("alice", "READ", "TOPIC", "open"))
        remote = self.start(
            "weir", "console", "--listen", "0", "--bootstrap-server", server.find(r"listening on (\S+)\n"),
            "--command-config", self.write("client", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                                           "sasl.username=alice\nsasl.password=password\n"))
        local = self.start("weir", "console", "--listen", "0")
        for console in (remote, local):
            for auth in ({}, basic("admin", "password")):
                self.assert_refused(console.request("topics", auth=auth), 401, "UNAUTHENTICATED")
        self.assertEqual(remote.topics(), ["open"])
        self.assert_refused(remote.request("topics/closed/records"), 403, "UNAUTHORIZED")
        self.assertEqual(local.topics(), ["closed", "open"])

    def test_the_token_of_a_server_with_acls_but_no_users_is_anonymous(self):
        console = self.start("weir", "serve", "--listen", "0", "--config", self.write("server", AUTHORIZER),
                             "--console", "0")
        self.weir("topic", "create", "t")
        self.assertEqual(console.topics(), [])
        self.assertIn("User:ANONYMOUS lacks the Read permission on topic t", console.request("topics/t/records").text)


@unittest.skipUnless(shutil.which("openssl"), "needs the openssl command")
class Tls(ConsoleCase):
    def certificate(self, name):
        """A self-signed one, in a file with its key."""
        made = subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                               "-nodes", "-keyout", "-", "-subj", f"/CN={name}", "-addext",
                               "subjectAltName=IP:127.0.0.1"], capture_output=True, text=True, check=True)
        return self.write(f"{name}.pem", made.stdout)

    def test_serves_https_with_its_own_certificate(self):
        self.weir("topic", "create", "t")
        certificate = self.certificate("console")
        console = self.start("weir", "console", "--listen", "0", "--certificate", certificate, "--allow-writes")
        self.assertEqual(console.url.scheme, "https")
        console.tls = ssl.create_default_context(cafile=certificate)
        self.assert_refused(console.request("topics", auth={}), 401, "UNAUTHENTICATED")
        for scheme, status in (("http", 403), ("https", 200)):
            reply = console.request("topics/t/records", {}, headers={"Origin": f"{scheme}://{console.url.netloc}"})
            self.assertEqual(reply.status, status, reply.text)
        console.url = console.url._replace(scheme="http")
        self.assertRaises(Exception, console.request, "info")  # noqa: B017

    def test_a_server_that_requires_certificates_accepts_nothing_else(self):
        server, alice = self.certificate("server"), self.certificate("alice")
        config = self.write("server", "listeners=SSL://127.0.0.1:0\n"
                            f"ssl.keystore.location={server}\nssl.truststore.location={alice}\n"
                            f"ssl.client.auth=required\n{AUTHORIZER}")
        self.assert_fails(USAGE, "server's TLS settings", arguments=(
            "serve", "--config", config, "--console", "0", "--console-certificate", server))
        console = self.start("weir", "serve", "--config", config, "--console", "0")
        self.assertEqual(console.url.fragment, "")
        console.tls = ssl.create_default_context(cafile=server)
        self.assertRaises(OSError, console.request, "info", auth={})
        console.tls.load_cert_chain(alice)
        info = console.get("info", auth={})
        self.assertEqual([info[key] for key in ("authentication", "user", "restricted")],
                         ["certificate", "User:CN=alice", True])
        self.assert_refused(console.request("topics/t/records", auth={}), 403, "UNAUTHORIZED")
