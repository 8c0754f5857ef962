"""Certificate authorities that tests make, and the servers' certificates that they issue."""

from datetime import UTC, datetime, timedelta
from ipaddress import ip_address

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat


class Authority:
    """An authority called `name`, whose certificate is in `file`, and with its key in `whole`."""

    def __init__(self, folder, name):
        self._folder, self._key, self._name = folder, ec.generate_private_key(ec.SECP256R1()), name
        own = self._signed(name, self._key, x509.BasicConstraints(ca=True, path_length=None), days=30)
        self.file, self.whole = folder / f"{name}.crt", folder / f"{name}.pem"
        self.file.write_bytes(own)
        self.whole.write_bytes(own + _pem(self._key))

    def issue(self, host, days=30):
        """Return the files of a new certificate for a host, and of its key."""
        key = ec.generate_private_key(ec.SECP256R1())
        name = x509.IPAddress(ip_address(host)) if host[0].isdigit() else x509.DNSName(host)
        certificate, secret = self._folder / f"{host}.crt", self._folder / f"{host}.key"
        certificate.write_bytes(self._signed(host, key, x509.SubjectAlternativeName([name]), days))
        secret.write_bytes(_pem(key))
        return certificate, secret

    def _signed(self, subject, key, extension, days):
        issuer, subject = (x509.Name.from_rfc4514_string(f"CN={one}") for one in (self._name, subject))
        now = datetime.now(UTC)
        since, until = now - timedelta(days=9), now + timedelta(days=days)
        made = x509.CertificateBuilder(
            issuer, subject, key.public_key(), x509.random_serial_number(), since, until
        )
        return (
            made.add_extension(extension, critical=False).sign(self._key, SHA256()).public_bytes(Encoding.PEM)
        )


def _pem(key):
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
