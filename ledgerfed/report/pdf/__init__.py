"""Sets the report's page as a PDF.

Read `document` first. It turns the page's elements into `text`, `tables` and `plots`, which `pages` lays out.
`lettering` sets text in any script.
"""
