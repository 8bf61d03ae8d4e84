"""A server with TLS, SASL and ACLs."""
import served

PASSWORD = "s3cret=,"


class SecureServer(served.Server):
    """Clients of `address` may do everything. The user alice connects to `secure_address` and has no ACLs."""

    def __init__(self):
        openssl = served.program("openssl")
        super().__init__()
        self.certificate, key, users = (self.folder / name for name in ("certificate.pem", "key.pem", "users"))
        served.run(openssl, "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                   "-subj", "/CN=127.0.0.1", "-addext", "subjectAltName=IP:127.0.0.1",
                   "-keyout", key, "-out", self.certificate)
        served.run(served.WEIR, "user", "add", "alice", "--file", users, stdin=f"{PASSWORD}\n")
        self.settings = {
            "listeners": "PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0", "weir.sasl.users.file": users,
            "ssl.keystore.location": self.certificate, "ssl.key.location": key,
            "authorizer.class.name": "StandardAuthorizer", "super.users": "User:ANONYMOUS",
        }

    @property
    def secure_address(self):
        return self.addresses[1]
