"""Files of settings are read as Java's Properties reads them."""
import os
import pathlib
import subprocess

from support import BIN, TIMEOUT, Case


class PropertiesFile(Case):
    def serve(self, settings):
        """Returns the address of a server with these settings."""
        file = pathlib.Path(self.folder, "server.properties")
        file.write_bytes(settings)
        listen = () if b"listeners" in settings else ("--listen", "127.0.0.1:0")
        server = self.enterContext(subprocess.Popen(self.command("weir", "serve", *listen, "--config", file),
                                                    stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(server.kill)
        return server.stdout.readline().split()[-1]

    def create_topic(self, address, properties):
        file = pathlib.Path(self.folder, "client.properties")
        file.write_bytes(properties)
        return subprocess.run([os.path.join(BIN, "weir"), "topic", "create", "t", "--bootstrap-server", address,
                               "--command-config", file], capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def test_a_carriage_return_ends_a_line(self):
        address = self.serve(b"# secured\rauthorizer.class.name=Standard\\\r  Authorizer\r")
        self.assertIn("UNAUTHORIZED", self.create_topic(address, b"").stderr)
        self.assertIn("line 5", self.create_topic(address, b"#\r\r\n#\n\rhunter2\r\n").stderr)

    def test_a_java_client_file_works(self):
        done = self.create_topic(self.serve(b""), b"max.poll.records=500\r\nssl.endpoint.identification.algorithm\r\n")
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_wrong_scram_password_is_not_blamed_on_librdkafka(self):
        users = os.path.join(self.folder, "users")
        self.weir("user", "add", "alice", "--file", users, stdin=b"right\n")
        address = self.serve(f"listeners=SASL_PLAINTEXT://127.0.0.1:0\nweir.sasl.users.file={users}\n".encode())
        error = self.create_topic(address, b"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"
                                           b"sasl.username=alice\nsasl.password=wrong\n").stderr
        self.assertIn("invalid user name or password", error)
        self.assertNotIn("librdkafka", error)
