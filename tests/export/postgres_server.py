"""Private PostgreSQL servers and poolers, each of which listens only on a socket in a temporary folder."""
import glob
import os
import pwd
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Any

MISSING = "PostgreSQL is not installed; install the package postgresql"
POOLER_MISSING = "PgBouncer is not installed; install the package pgbouncer"


def find_programs() -> str | None:
    """WEIR_TEST_POSTGRES can name the folder of another version's programs."""
    if chosen := os.environ.get("WEIR_TEST_POSTGRES"):
        return chosen
    found = glob.glob("/usr/lib/postgresql/*/bin/initdb")
    return os.path.dirname(max(found, key=lambda path: float(path.split("/")[4]))) if found else None


def find_pooler() -> str | None:
    return shutil.which("pgbouncer", path=f"{os.environ.get('PATH', '')}:/usr/sbin")


class Server:
    """Call close() when done. `environment` points libpq's defaults at this server.

    With `primary`, it starts as an asynchronous standby of that server.
    """

    def __init__(self, *settings: str, primary: "Server | None" = None) -> None:
        programs = find_programs()
        assert programs, MISSING
        self.programs = programs
        self.settings = settings
        self.folder = tempfile.mkdtemp(prefix="weir-pg-")
        self.process: subprocess.Popen[bytes] | None = None
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
        self.environment.update(PGHOST=self.folder, PGPORT="5432", PGUSER="weir", PGDATABASE="postgres",
                                PGPASSFILE=f"{self.folder}/no-passwords", PGTZ="UTC", PGCLIENTENCODING="UTF8")
        self.launch: dict[str, Any] = {"cwd": self.folder, "env": self.environment}
        if os.geteuid() == 0:  # the server refuses to run as root
            user = pwd.getpwnam("nobody")
            os.chown(self.folder, user.pw_uid, user.pw_gid)
            self.launch.update(user=user.pw_uid, group=user.pw_gid, extra_groups=[])
        try:
            create = (["pg_basebackup", "-h", primary.folder, "--write-recovery-conf", "--checkpoint=fast",
                       "--wal-method=fetch"] if primary else
                      ["initdb", "-U", "weir", "-E", "UTF8", "--no-locale", "--auth=trust"])
            subprocess.run([f"{programs}/{create[0]}", *create[1:], "-D", "data", "--no-sync"],
                           stdout=subprocess.DEVNULL, check=True, **self.launch)
            with open(f"{self.folder}/data/pg_hba.conf", "w", encoding="utf-8") as rules:
                rules.write("local all,replication weir trust\nlocal all all scram-sha-256\n")
            self.start()
        except BaseException:
            self.close()
            raise

    def start(self) -> None:
        settings = ["listen_addresses=", f"unix_socket_directories={self.folder}", *self.settings]
        with open(f"{self.folder}/server.log", "ab") as log:
            self.process = subprocess.Popen(
                [f"{self.programs}/postgres", "-D", "data", *(f"--{setting}" for setting in settings)],
                stdout=log, stderr=log, **self.launch)
        deadline = time.monotonic() + 120
        while subprocess.run([f"{self.programs}/pg_isready", "-q"], env=self.environment, check=False).returncode:
            if self.process.poll() is not None or time.monotonic() > deadline:
                with open(f"{self.folder}/server.log", encoding="utf-8", errors="replace") as text:
                    raise RuntimeError(f"PostgreSQL did not start:\n{text.read()[-2000:]}")
            time.sleep(0.02)

    def stop(self, how: signal.Signals = signal.SIGQUIT) -> None:
        """SIGQUIT is a crash, from which the next start recovers; SIGINT is a fast shutdown."""
        if self.process is not None:
            self.process.send_signal(how)
            self.process.wait()
            self.process = None

    def close(self) -> None:
        self.stop()
        shutil.rmtree(self.folder, ignore_errors=True)

    def sql(self, statement: str) -> str:
        done = subprocess.run([f"{self.programs}/psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-c", statement],
                              env=self.environment, capture_output=True, check=False)
        if done.returncode:
            raise RuntimeError(f"{statement}\n{done.stderr.decode()}")
        return done.stdout.decode().removesuffix("\n")


class Pooler:
    """PgBouncer in front of a server, with one server connection unless `size` says otherwise. Call close() when done.

    `connection` is its connection string. Its users are weir and guest, both with the password "right".
    """

    def __init__(self, server: Server, size: int = 1, mode: str = "transaction") -> None:
        program = find_pooler()
        assert program, POOLER_MISSING
        self.folder = tempfile.mkdtemp(prefix="weir-pool-")
        self.connection = f"host={self.folder} port=6432 password=right"
        self.settings = (f"unix_socket_dir={self.folder}\nlisten_port=6432\npool_mode={mode}\n"
                         f"default_pool_size={size}\nauth_type=plain\nauth_file={self.folder}/users\n"
                         "admin_users=weir\nserver_login_retry=0\n")
        self.psql = [f"{server.programs}/psql", "-XqAt", "-v", "ON_ERROR_STOP=1"]
        self.environment = server.environment
        with open(f"{self.folder}/users", "w", encoding="utf-8") as users:
            users.write('"weir" "right"\n"guest" "right"\n')
        self.configure(server)
        for name in (".", "users", "pool.ini") if "user" in server.launch else ():
            os.chown(f"{self.folder}/{name}", server.launch["user"], server.launch["group"])
        with open(f"{self.folder}/pool.log", "ab") as log:
            self.process = subprocess.Popen([program, f"{self.folder}/pool.ini"], stdout=log, stderr=log,
                                            **{**server.launch, "cwd": self.folder})
        deadline = time.monotonic() + 120
        while subprocess.run([*self.psql, f"{self.connection} dbname=pgbouncer", "-c", "SHOW VERSION"],
                             env=self.environment, capture_output=True, check=False).returncode:
            if self.process.poll() is not None or time.monotonic() > deadline:
                with open(f"{self.folder}/pool.log", encoding="utf-8", errors="replace") as text:
                    problem = text.read()[-2000:]
                self.close()
                raise RuntimeError(f"PgBouncer did not start:\n{problem}")
            time.sleep(0.02)

    def configure(self, server: Server) -> None:
        with open(f"{self.folder}/pool.ini", "w", encoding="utf-8") as file:
            file.write(f"[databases]\npostgres=host={server.folder} port=5432\n[pgbouncer]\n{self.settings}")

    def point_at(self, server: Server) -> None:
        """Clients stay connected."""
        self.configure(server)
        self.sql("RELOAD", "pgbouncer")

    def sql(self, statement: str, database: str = "postgres") -> str:
        return subprocess.run([*self.psql, f"{self.connection} dbname={database}", "-c", statement], text=True,
                              env=self.environment, stdout=subprocess.PIPE, check=True).stdout.removesuffix("\n")

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)
