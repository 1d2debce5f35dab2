/**
 * Formats a trace as a single HTML file that needs no server and no network. It shows a diagram with lanes, messages,
 * crashes and partitions, and a list of steps. A step is selected by a click, a key or the fragment of the URL (`#3`).
 * The page then shows its properties, messages and changes, and the whole state.
 *
 * Guarantee: the content of a trace is never interpreted as markup or script, and the page loads nothing (its
 * Content-Security-Policy forbids it).
 *
 * @since 0.1.0
 */
import type { Place, Violation } from "./Explorer.js"
import { dataOf } from "./internal/page/data.js"
import { documentOf, timeline } from "./internal/page/frame.js"
import type { Geometry } from "./internal/page/geometry.js"
import { geometryOf, labelLimit } from "./internal/page/geometry.js"
import { legend } from "./internal/page/legend.js"
import { cut, element, escape, json } from "./internal/page/markup.js"
import { onward } from "./internal/page/onward.js"
import { script } from "./internal/page/script.js"
import type { Trace } from "./Trace.js"
import { continuation } from "./Trace.js"

/**
 * Returns the HTML page of a trace.
 *
 * @example
 * ```ts
 * import { writeFileSync } from "node:fs"
 * import { Explorer, TraceHtml } from "synod/lab"
 *
 * // the place after the second choice in the first state, and then the first choice
 * const show = (explorer: Explorer.Explorer) => {
 *   const place = explorer.visit([0, 1, 0])
 *   if (typeof place !== "string") writeFileSync("place.html", TraceHtml.toHtml(place.trace))
 * }
 * ```
 *
 * @since 0.1.0
 * @category rendering
 */
export const toHtml = (trace: Trace): string => page(trace, undefined, "")

/**
 * Returns the HTML page of a place in a state space, for a server that serves each place at its path, such as `/0/3/1`.
 * The page opens at the last step and has links to the next places, and to the end of each of `violations`.
 *
 * @example
 * ```ts
 * import { createServer } from "node:http"
 * import type { Explorer } from "synod/lab"
 * import { TraceHtml } from "synod/lab"
 *
 * const serve = (explorer: Explorer.Explorer) =>
 *   createServer(({ url = "/" }, response) => {
 *     const place = explorer.visit(url.slice(1).split("/").map(Number))
 *     response.statusCode = typeof place === "string" ? 404 : 200
 *     response.end(typeof place === "string" ? place : TraceHtml.placeToHtml(place))
 *   }).listen(8080, "127.0.0.1") // begins at http://127.0.0.1:8080/0
 * ```
 *
 * @since 0.1.0
 * @category rendering
 */
export const placeToHtml = (place: Place, violations: ReadonlyArray<Violation> = []): string =>
  page(place.trace, place.path, onward(place, violations))

/** `links` is markup. */
const page = (trace: Trace, path: Place["path"] | undefined, links: string): string => {
  const geometry = geometryOf(trace)
  return documentOf(
    trace.title,
    `<div>
${header(trace)}
${legend(trace)}
</div>
<main>
${timeline(trace, geometry, rows(trace, geometry))}
${details(trace, links)}
</main>
<script type="application/json" id="trace">${json(dataOf(trace, path))}</script>
<script>${script}</script>`
  )
}

const header = (trace: Trace): string => {
  const { failsAt, finding, steps, title } = trace
  const isBad = failsAt !== undefined
  const end = continuation(trace)
  return `<header class="top">
<h1>${escape(title)}</h1>
${finding === undefined ? "" : element("p", { class: isBad ? "finding bad" : "finding" }, escape(finding))}
<p class="finding">${steps.length - 1} steps${end === undefined ? "" : `; then it ${escape(end)}`}</p>
<p class="keys"><kbd>&uarr;</kbd> <kbd>&darr;</kbd> a step &nbsp; <kbd>PgUp</kbd> <kbd>PgDn</kbd> ten &nbsp; <kbd>Home</kbd> <kbd>End</kbd></p>
</header>`
}

const rows = ({ loop, steps }: Trace, { heightOf }: Geometry): string =>
  steps.map(({ claims, label }, i) => {
    const before = new Map(steps[i - 1]?.claims.map(({ holds, name }) => [name, holds]))
    const broken = claims.filter(({ holds, isInvariant, name }) => isInvariant && !holds && before.get(name) !== false)
      .map(({ name }) => name)
    const flag = broken.length === 0
      ? ""
      : element("span", { class: "false", title: `no longer true: ${broken.join(", ")}` }, "&#10007;")
    const link = element(
      "a",
      { href: `#${i}` },
      `<span class="number">${i}</span><span class="label">${escape(cut(label, labelLimit))}</span>${flag}`
    )
    return element("li", {
      class: loop !== undefined && i >= loop ? "looping" : undefined,
      style: `height: ${heightOf(i)}px`
    }, link)
  }).join("\n")

const details = ({ messages }: Trace, links: string): string => `<aside>
<nav><h2 id="place"></h2><button id="back" title="the step before">&larr; back</button><button id="on" title="the next step">on &rarr;</button></nav>
<p id="event" aria-live="polite"></p>
<noscript>The details of a step need JavaScript; the diagram does not.</noscript>
${links}
<h3>Properties</h3><ul id="claims"></ul>
<h3>Changes</h3><ul id="changes"></ul>
${messages.length === 0 ? "" : "<h3>Messages</h3>"}<ul id="messages"></ul>
<h3>State after it</h3><div id="state"></div>
</aside>`
