/** What all pages have: the document, and the list of steps next to the diagram. */
import type { Trace } from "../../Trace.js"
import { diagram } from "./diagram.js"
import type { Geometry } from "./geometry.js"
import { element, escape } from "./markup.js"
import { style } from "./style.js"

/** `body` is markup. */
export const documentOf = (title: string, body: string, ownStyle = ""): string => `<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escape(title)}: trace</title>
<style>${style}${ownStyle}</style>
</head>
<body>
${body}
</body>
</html>
`

/** `rows` has the markup of an item for each step. */
export const timeline = (
  trace: Trace,
  geometry: Geometry,
  rows: string
): string => `<section id="scroll" tabindex="-1" aria-label="steps">
<div class="heads"><div class="corner">step</div>${heads(trace, geometry)}</div>
<div class="body">
<ol id="steps" start="0">
${rows}
</ol>
${diagram(trace, geometry)}
</div>
</section>`

const heads = ({ lanes }: Trace, { clients, clientX, laneX, width }: Geometry): string =>
  element(
    "div",
    { class: "names", style: `width: ${width}px` },
    [
      ...lanes.map((name) => element("span", { style: `left: ${laneX(name)!}px`, title: name }, escape(name))),
      ...clients.map((name) =>
        element(
          "span",
          { class: "client", style: `left: ${clientX(name) - 6}px`, title: name },
          escape(clientName(name))
        )
      )
    ].join("")
  )

const clientName = (name: string): string => name.startsWith("client") ? name : `client ${name}`
