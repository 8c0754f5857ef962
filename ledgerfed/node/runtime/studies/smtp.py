"""Hands a mail to the site's SMTP server (RFC 5321), and says what to do about each refusal.

Rules:
- port 465 has implicit TLS (RFC 8314). On others, STARTTLS is used if offered, unless `tls` says otherwise;
- with TLS the server's certificate is always verified. A password is only sent over TLS, as UTF-8 (RFC 4616);
- a recipient that is refused or malformed keeps the mail from no other.
"""

from __future__ import annotations

import email.policy
import re
import smtplib
import ssl
from base64 import b64encode
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from email.message import EmailMessage
from email.utils import formatdate, make_msgid, parseaddr
from typing import Final
from urllib.parse import urlsplit

from ledgerfed.errors import ConfigurationError
from ledgerfed.store.site_setup import Mail, SiteSetup, host_and_port, secret_in

SMTP_SECONDS = 20.0
IMPLICIT_TLS_PORT = 465
_AUTHENTICATED, _GO_ON = 235, 334
_ACCEPTED: Final = (250, 251, 252)
_ENTRY: Final = re.compile(r'(?:"[^"]*"|\([^)]*\)|[^,;\n])+')
"""One recipient; Outlook separates them by semicolons."""
_DISPLAY_TEXT: Final = re.compile(r'"[^"]*"|\([^)]*\)')


def recipients_of(mail: Mail) -> list[str]:
    """Return each recipient as it is written; ConfigurationError: there is none."""
    entries = [entry.strip() for entry in _ENTRY.findall(mail.to) if entry.strip()]
    if not entries:
        raise ConfigurationError(f"to = {mail.to!r} names nobody; give an address")
    return [*dict.fromkeys(entries)]


def send_mail(setup: SiteSetup, subject: str, path: str, recipients: Sequence[str]) -> dict[str, str]:
    """Mail a page's link; return the reason and remedy for each recipient who does not get it.

    Raises:
        ConfigurationError: the server cannot be used, or refuses the login or the sender.
    """
    assert setup.mail is not None
    with _session(setup.mail) as server:
        refused = _send_envelope(server, setup.mail, recipients)
        accepted = [entry for entry in recipients if entry not in refused]
        if not accepted:
            return refused
        message = EmailMessage()
        message["From"], message["To"] = setup.mail.sender, ", ".join(accepted)
        message["Subject"], message["Date"] = subject, formatdate()
        message["Message-ID"] = make_msgid(domain=urlsplit(setup.url).hostname)
        message.set_content(f"{subject}.\n\n{setup.link(path)}\n")
        policy = email.policy.SMTP if server.command_encoding == "ascii" else email.policy.SMTPUTF8
        code, words = server.data(message.as_bytes(policy=policy))
        if code not in _ACCEPTED:
            reason = (
                f"the server refuses the message ({_reply(code, words)}); ask its administrator to allow it"
            )
            refused |= dict.fromkeys(accepted, reason)
        return refused


def probe(mail: Mail) -> dict[str, str]:
    """Return and raise as `send_mail` to all recipients, but stop before the message."""
    with _session(mail) as server:
        return _send_envelope(server, mail, recipients_of(mail))


def _send_envelope(server: smtplib.SMTP, mail: Mail, recipients: Sequence[str]) -> dict[str, str]:
    if not (sender := _address_in(mail.sender)):
        raise ConfigurationError(f"sender = {mail.sender!r} is not one address; correct it")
    addresses = {entry: _address_in(entry) for entry in recipients}
    uses_utf8 = server.has_extn("smtputf8") and not "".join([sender, *addresses.values()]).isascii()
    code, words = server.mail(sender, ["SMTPUTF8"] if uses_utf8 else [])
    if code not in _ACCEPTED:
        raise ConfigurationError(
            f"the server refuses the sender {sender} ({_reply(code, words)}); give a sender that it allows, "
            "and user and password_env if it needs a login"
        )
    refused = {}
    for entry, address in addresses.items():
        if not address or not (uses_utf8 or address.isascii()):
            refused[entry] = f"{entry!r} is no address that the server takes; correct `to`, with commas"
            continue
        code, words = server.rcpt(address)
        if code not in _ACCEPTED:
            refused[entry] = (
                f"the server refuses the recipient {address} ({_reply(code, words)}); correct `to`, or have "
                "the server relay for this machine"
            )
    return refused


def _address_in(entry: str) -> str:
    """Return the address in `Name <address>`; nothing unless there is exactly one."""
    address = parseaddr(entry)[1]
    has_another = "@" in _DISPLAY_TEXT.sub("", entry).replace(address, "")
    return "" if has_another else address


@contextmanager
def _session(mail: Mail) -> Iterator[smtplib.SMTP]:
    host, port = host_and_port("server", mail.server)
    is_implicit = mail.tls == "implicit" or (not mail.tls and port == IMPLICIT_TLS_PORT)
    if mail.user and not mail.password_env:
        raise ConfigurationError(f"the user {mail.user!r} has no password; name its variable in password_env")
    context = _trust(mail)
    try:
        server = (
            smtplib.SMTP_SSL(host, port, timeout=SMTP_SECONDS, context=context)
            if is_implicit
            else smtplib.SMTP(host, port, timeout=SMTP_SECONDS)
        )
        with closing(server):
            server.ehlo_or_helo_if_needed()
            wants_tls = mail.tls or mail.user or mail.certificate or server.has_extn("starttls")
            if wants_tls and not is_implicit and mail.tls != "none":
                server.starttls(context=context)
                server.ehlo_or_helo_if_needed()
            if mail.user:
                _log_in(server, mail.user, secret_in(mail.password_env))
            yield server
            with suppress(OSError):  # the mail is accepted by now, and must not go out again
                server.quit()
    except (OSError, ValueError) as error:
        raise ConfigurationError(f"{mail.server} {_explain(error)}") from error


def _trust(mail: Mail) -> ssl.SSLContext:
    if not mail.certificate:
        return ssl.create_default_context()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    try:
        context.load_verify_locations(mail.certificate)
    except OSError as error:
        raise ConfigurationError(
            f"the certificate {mail.certificate} cannot be read ({error.strerror}); give a PEM file"
        ) from error
    return context


def _log_in(server: smtplib.SMTP, user: str, password: str) -> None:
    offered = server.esmtp_features.get("auth", "").upper().split()
    if (user + password).isascii() and {"PLAIN", "LOGIN", "CRAM-MD5"} & {*offered}:
        server.login(user, password)  # which takes only ASCII
        return
    if "PLAIN" in offered:
        mechanism, answers = "PLAIN", [f"\0{user}\0{password}"]
    elif "LOGIN" in offered:
        mechanism, answers = "LOGIN", [user, password]
    else:
        raise ConfigurationError(
            "the server offers no login by password; leave out user, and have it relay for this machine"
        )
    code, words = server.docmd("AUTH", mechanism)
    for answer in answers:
        if code == _GO_ON:
            code, words = server.docmd(b64encode(answer.encode(errors="surrogateescape")).decode())
    if code != _AUTHENTICATED:
        raise smtplib.SMTPAuthenticationError(code, words)


def _explain(error: Exception) -> str:
    match error:
        case ssl.SSLCertVerificationError():
            return (
                f"shows a certificate that is not trusted ({error.verify_message}); use a host name "
                "in it, and give its PEM file or its authority's as certificate under [mail]"
            )
        case ssl.SSLError():
            return f'fails at TLS ({error.reason}); check the port, or try tls = "starttls"'
        case smtplib.SMTPNotSupportedError():
            return "offers no STARTTLS, so nothing was sent; use a port with TLS, usually 587 or 465"
        case smtplib.SMTPAuthenticationError():
            reply = _reply(error.smtp_code, error.smtp_error)
            return (
                f"refuses the login ({reply}); check user, and the password in the variable of password_env"
            )
        case smtplib.SMTPResponseException():
            reply = _reply(error.smtp_code, error.smtp_error)
            return f"refuses ({reply}); ask its administrator to accept mail from this machine"
        case smtplib.SMTPServerDisconnected():
            return f'does not answer ({error}); if this port begins with TLS, add tls = "implicit"'
        case ValueError():
            return f"cannot be given this mail ({error}); check the spelling of server, sender and to"
    return f"cannot be reached ({error}); check the name, the port and the firewall"


def _reply(code: int, words: bytes | str) -> str:
    said = words.decode(errors="replace") if isinstance(words, bytes) else words
    return f"{code} {' '.join(said.split()):.300}"
