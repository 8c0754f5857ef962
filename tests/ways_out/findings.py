"""What one reader has got by one way out."""

from dataclasses import dataclass

from ways_out.search import traces_in
from ways_out.table import Reader


@dataclass(frozen=True)
class Finding:
    """One answer, output or file.

    Attributes:
        way: its row in the table.
        reader: who got it.
        source: the site and the address, command line or file, for a failure's message.
        content: the bytes.
        is_answer: False for a refusal or an error, which is searched all the same.
        beside: what came with it, such as headers or a file's name.
    """

    way: str
    reader: Reader
    source: str
    content: bytes
    is_answer: bool = True
    beside: bytes = b""

    @property
    def traces(self):
        return traces_in(self.content) | traces_in(self.beside)
