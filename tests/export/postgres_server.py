"""A private PostgreSQL server that listens only on a socket in a temporary folder."""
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


def find_programs() -> str | None:
    found = glob.glob("/usr/lib/postgresql/*/bin/initdb")
    return os.path.dirname(max(found, key=lambda path: float(path.split("/")[4]))) if found else None


class Server:
    """Call close() when done. `environment` points libpq's defaults at this server."""

    def __init__(self, *settings: str) -> None:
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
            subprocess.run([f"{programs}/initdb", "-D", "data", "-U", "weir", "-E", "UTF8", "--no-locale", "--no-sync",
                            "--auth=trust"], stdout=subprocess.DEVNULL, check=True, **self.launch)
            with open(f"{self.folder}/data/pg_hba.conf", "w", encoding="utf-8") as rules:
                rules.write("local all weir trust\nlocal all all scram-sha-256\n")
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
