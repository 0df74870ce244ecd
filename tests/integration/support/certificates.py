"""Certificates for tests of TLS: an authority in a folder, and what it has signed."""

import socket
import ssl
import subprocess


class Certificates:
    """`server` (for any use) and `client` are made at once; sign() makes more."""

    def __init__(self, folder, name="ca"):
        self.folder = folder
        self.authority = folder / f"{name}.crt"
        self.openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
                     "-addext", "keyUsage=keyCertSign,cRLSign", "-days", "100",
                     "-keyout", folder / f"{name}.key", "-out", self.authority)
        self.name = name
        for of in ("server", "client"):
            self.sign(of)

    def openssl(self, *arguments):
        subprocess.run(["openssl", *map(str, arguments)], check=True, capture_output=True)

    def sign(self, name, days=100, kind=("ec", "-pkeyopt", "ec_paramgen_curve:P-256"), subject="", names=""):
        """Writes <name>.crt and <name>.key (again), and returns both. `names` are alternative names, such as "DNS:a,IP:::1"."""
        certificate, key, request = (self.folder / f"{name}.{suffix}" for suffix in ("crt", "key", "csr"))
        self.openssl("req", "-newkey", *kind, "-nodes", "-subj", subject or f"/CN={name}", "-keyout", key, "-out", request,
                     *(["-addext", f"subjectAltName={names}"] if names else []))
        self.openssl("x509", "-req", "-in", request, "-CA", self.authority, "-CAkey", self.folder / f"{self.name}.key",
                     "-CAcreateserial", "-copy_extensions", "copy", "-days", days, "-out", certificate)
        return certificate, key

    def sign_for(self, name, begin, end):
        """Writes <name>.crt again for the same key, valid between these moments (datetime, UTC)."""
        records = self.folder / "records"
        records.write_text("")
        conf = self.folder / "authority.cnf"
        conf.write_text(f"[ca]\ndefault_ca=a\n[a]\ndatabase={records}\nnew_certs_dir={self.folder}\ndefault_md=sha256\n"
                        "rand_serial=yes\npolicy=p\n[p]\ncommonName=supplied\n")
        moments = (moment.strftime("%Y%m%d%H%M%SZ") for moment in (begin, end))
        self.openssl("ca", "-batch", "-notext", "-config", conf, "-cert", self.authority, "-keyfile",
                     self.folder / f"{self.name}.key", "-in", self.folder / f"{name}.csr", "-out", self.folder / f"{name}.crt",
                     *(word for pair in zip(("-startdate", "-enddate"), moments, strict=True) for word in pair))

    def options(self, name="server"):
        """For CONFIG SET: each option with its value behind it."""
        return ["tls-cert-file", f"{self.folder}/{name}.crt", "tls-key-file", f"{self.folder}/{name}.key",
                "tls-ca-cert-file", str(self.authority)]

    def conf(self, name="server"):
        """Lines of a conf file, for links of all kinds."""
        words = [*self.options(name), "tls-replication", "yes"]
        return "".join(f"{option} {value}\n" for option, value in zip(words[::2], words[1::2], strict=True))

    def client_files(self, name="client"):
        """What a client needs: the authority, its certificate and key."""
        return self.authority, self.folder / f"{name}.crt", self.folder / f"{name}.key"

    def client(self, name="client"):
        """Options for redis-py."""
        authority, certificate, key = map(str, self.client_files(name))
        return {"ssl": True, "ssl_ca_certs": authority, "ssl_certfile": certificate, "ssl_keyfile": key,
                "ssl_check_hostname": False}

    def connect(self, port: int, name: str, seconds: float) -> ssl.SSLSocket:
        """Returns a connection to this loopback port that has presented the certificate `name`."""
        authority, certificate, key = self.client_files(name)
        context = ssl.create_default_context(cafile=authority)
        context.check_hostname = False
        context.load_cert_chain(certificate, key)
        return context.wrap_socket(socket.create_connection(("127.0.0.1", port), seconds))

    def cli(self, name="client"):
        """Arguments for redis-cli and redis-benchmark."""
        authority, certificate, key = self.client_files(name)
        return ["--tls", "--cacert", authority, "--cert", certificate, "--key", key]
