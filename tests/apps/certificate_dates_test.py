"""The warnings of `weir serve` about the dates of certificates, for each way in which it accepts them."""
import concurrent.futures
import datetime
import pathlib
import re
import shutil
import subprocess
import unittest

from nodes import Nodes
from support import BIN, TIMEOUT, Case, wait_until

# The first and the last day, relative to today, and the warning.
TERMS = {"expired": (-400, -1, "expired at {end}"), "early": (2, 400, "is not valid before {start}"),
         "expiring": (-400, 20, "expires soon, at {end}"), "good": (-400, 40, None)}
AUTHORITY = """[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = any
[any]
commonName = supplied
"""
TLS = "listeners=SSL://127.0.0.1:0\n"
# The settings and further arguments. In them, {name} is a file with those parts: c is the certificate under test, k
# its key, e that key encrypted, g a good certificate and h its key.
FORMS = {
    "separate files": (TLS + "ssl.keystore.location={c}\nssl.key.location={k}",),
    "one file": (TLS + "ssl.keystore.location={ck}",),
    "key first": (TLS + "ssl.keystore.location={kc}",),
    "encrypted key": (TLS + "ssl.keystore.location={ec}\nssl.key.password=secret",),
    "issuer in the chain": (TLS + "ssl.keystore.location={gch}",),
    "trust store": (TLS + "ssl.keystore.location={gh}\nssl.client.auth=required\nssl.truststore.location={gc}",),
    "all endpoints": (("listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0\nssl.keystore.location={ck}"),
                      "--console", "0", "--schema-registry", "0"),
    "console": ("listeners=PLAINTEXT://127.0.0.1:0\nweir.console.certificate.file={kc}", "--console", "0"),
    "console with a key file": (("listeners=PLAINTEXT://127.0.0.1:0\nweir.console.certificate.file={c}\n"
                                 "weir.console.key.file={k}"), "--console", "0"),
}


@unittest.skipUnless(shutil.which("openssl"), "needs the openssl command")
class CertificateDates(Case):
    def setUp(self):
        super().setUp()
        pathlib.Path(self.folder, "ca.cnf").write_text(AUTHORITY)
        pathlib.Path(self.folder, "index").touch()
        now = datetime.datetime.now(datetime.UTC)
        self.parts, self.warnings = {}, {}
        for name, (first, last, warning) in TERMS.items():
            start, end = (now + datetime.timedelta(days) for days in (first, last))
            self.openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key",
                         "-subj", f"/CN={name}", "-out", "request")
            self.parts[name] = {
                "c": self.openssl("ca", "-config", "ca.cnf", "-batch", "-notext", "-selfsign", "-keyfile", "key",
                                  "-in", "request", "-startdate", f"{start:%Y%m%d%H%M%SZ}",
                                  "-enddate", f"{end:%Y%m%d%H%M%SZ}"),
                "k": self.openssl("pkey", "-in", "key"),
                "e": self.openssl("pkey", "-in", "key", "-aes128", "-passout", "pass:secret")}
            dates = {"start": f"{start:%FT%TZ}", "end": f"{end:%FT%TZ}"}
            self.warnings[name] = [(name, warning.format(**dates))] if warning else []

    def openssl(self, *arguments):
        return subprocess.run(["openssl", *arguments], cwd=self.folder, capture_output=True, text=True, check=True,
                              timeout=TIMEOUT).stdout

    def write_files(self, folder, terms, settings):
        """Returns the settings with the paths of the files that they name."""
        parts = {**self.parts[terms], "g": self.parts["good"]["c"], "h": self.parts["good"]["k"]}
        for name in re.findall(r"\{(\w+)\}", settings):
            (folder / name).write_text("".join(parts[letter] for letter in name))
        return re.sub(r"\{(\w+)\}", lambda name: str(folder / name[1]), settings)

    @staticmethod
    def warnings_in(output):
        return re.findall(r'the certificate of "CN=(\w+)" in \S+ (.*?Z)', output)

    def start_and_stop(self, form, terms):
        folder = pathlib.Path(self.folder, f"{form}-{terms}".replace(" ", "-"))
        folder.mkdir()
        settings, *arguments = FORMS[form]
        (folder / "config").write_text(self.write_files(folder, terms, settings))
        with open(folder / "output", "wb") as output, subprocess.Popen(
                [pathlib.Path(BIN, "weir"), "serve", "--data", folder / "data", "--config", folder / "config",
                 *arguments], stdout=output, stderr=output) as server:
            try:
                wait_until(lambda: server.poll() is not None or "listening on" in (folder / "output").read_text())
            finally:
                server.kill()
        return (folder / "output").read_text()

    def test_each_problem_is_reported_once_wherever_the_certificate_is(self):
        cases = [(form, terms) for form in FORMS for terms in TERMS]
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            outputs = list(pool.map(lambda case: self.start_and_stop(*case), cases))
        for (form, terms), output in zip(cases, outputs, strict=True):
            with self.subTest(form=form, terms=terms):
                self.assertIn("listening on", output)
                self.assertEqual(self.warnings_in(output), self.warnings[terms], output)

    def test_a_node_reports_the_certificate_that_only_other_nodes_see(self):
        settings = self.write_files(pathlib.Path(self.folder), "expiring",
                                    "security.inter.broker.protocol=SSL ssl.keystore.location={kc} "
                                    "ssl.truststore.location={g}")
        properties = dict(one.split("=") for one in settings.split())
        with Nodes(self.folder, pathlib.Path(BIN, "weir"), 1, properties) as nodes:
            self.assertEqual(self.warnings_in((nodes.folder / "node-1.out").read_text()), self.warnings["expiring"])

    def test_the_other_forms_of_kafka_are_refused(self):
        config = pathlib.Path(self.folder, "config")
        for setting in ("ssl.keystore.certificate.chain=text", "ssl.keystore.key=text", "ssl.keystore.type=PKCS12",
                        "ssl.keystore.type=JKS", "listener.name.ssl.ssl.keystore.location=file"):
            config.write_text(self.write_files(config.parent, "good", TLS + "ssl.keystore.location={ck}\n" + setting))
            self.assert_fails(2, setting.split("=")[0], arguments=("serve", "--config", config))
