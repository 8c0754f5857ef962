"""Follows the links of a site's pages, as one of its people can."""

import re
from html.parser import HTMLParser
from urllib.parse import urljoin, urlsplit

_FOR_PROGRAMS = re.compile(r"/(v1/|docs$|report\.|sign-in|openapi)")
_READ_OUT = ("placeholder", "aria-label", "alt")


class Page(HTMLParser):
    """A page's `links` and its `text`, also where that is folded away. What is `for_it` is apart."""

    def __init__(self, markup):
        super().__init__()
        self.links, self._said, self._for_it = [], [], []
        self._into, self._is_code = self._said, False
        self.feed(markup)

    @property
    def text(self):
        return " ".join("".join(self._said).split())

    @property
    def for_it(self):
        return " ".join("".join(self._for_it).split())

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        self._is_code = tag in ("script", "style")
        if tag == "details" and attributes.get("class") == "for-it":
            self._into = self._for_it
        if tag == "a" and "href" in attributes:
            self.links.append(attributes["href"])
        self._into += [f" {attributes[name]} " for name in _READ_OUT if attributes.get(name)]
        if tag not in ("a", "bdi", "code", "em", "q", "strong"):
            self._into.append(" ")

    def handle_endtag(self, tag):
        self._is_code = False
        if tag == "details":
            self._into = self._said

    def handle_data(self, data):
        if not self._is_code:
            self._into.append(data)


def crawl(client, *starts):
    """Return each page that links lead to from these addresses, by its address.

    Of addresses that differ only in their numbers, such as those of rounds, only the first is visited.
    """
    pages, waiting, shapes = {}, [*starts], set()
    while waiting:
        address = waiting.pop(0)
        shape = re.sub(r"\d+", "0", address)
        if shape in shapes:
            continue
        shapes.add(shape)
        answer = client.get(address, headers={"Accept": "text/html"}, follow_redirects=True)
        assert answer.headers["content-type"].startswith("text/html"), (address, answer.text)
        pages[address] = Page(answer.text)
        links = (urlsplit(urljoin(address, link)) for link in pages[address].links)
        own = (link for link in links if not link.netloc and not _FOR_PROGRAMS.search(link.path))
        waiting += (f"{link.path}?{link.query}".removesuffix("?") for link in own)
    return pages


def dead_links(client, start):
    """Follow links to pages and files alike; return the text of each that fails, and how many were followed.

    Of addresses that differ only in their numbers and hashes, only the first is visited. The reference of the
    REST API has an example of every resource, whoever reads it, so its links are not followed.
    """
    dead, waiting, shapes = {}, [start], set()
    while waiting:
        address = waiting.pop(0)
        shape = re.sub(r"0x[0-9a-f]+|\d+", "0", address)
        if shape in shapes:
            continue
        shapes.add(shape)
        answer = client.get(address, headers={"Accept": "text/html"}, follow_redirects=True)
        if answer.status_code != 200:
            page = Page(answer.text)
            dead[address] = f"{page.text} {page.for_it}"
        elif answer.headers["content-type"].startswith("text/html") and not address.endswith("/docs"):
            links = (urlsplit(urljoin(address, link)) for link in Page(answer.text).links)
            own = (link for link in links if not link.netloc and not link.scheme)
            waiting += (f"{link.path}?{link.query}".removesuffix("?") for link in own)
    return dead, len(shapes)
