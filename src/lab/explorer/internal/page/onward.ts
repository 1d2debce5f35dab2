/** The additional content on the page of a place: the runs that violate a claim, the next events, and the way back. */
import type { Choice, Place, Violation } from "../../Explorer.js"
import { cut, element, escape } from "./markup.js"

/** Maximum length of a choice, and maximum number of initial states on a page. */
const limit = 300
const shownInitials = 100

export const onward = ({ initials, next, path }: Place, violations: ReadonlyArray<Violation>): string => {
  const href = (to: ReadonlyArray<number>): string => `/${to.join("/")}`
  const link = (to: ReadonlyArray<number>, text: string) => element("a", { href: href(to) }, escape(text))
  const ways = next.map((choice, i) => way(choice, link([...path, i], cut(choice.label, limit))))
  const others = Array.from({ length: Math.min(initials, shownInitials) }, (_, i) => i).filter((i) => i !== path[0])
  const runs = violations.map(({ loop, name, path }) => {
    const steps = path.length - 1
    const end = loop === undefined ? "" : loop === steps ? ", then it stays" : `, then it repeats from step ${loop}`
    return element("li", { class: "fails" }, link(path, `${name}: ${steps} ${steps === 1 ? "step" : "steps"}${end}`))
  })
  return [
    runs.length === 0 ? "" : `<h3>Runs that violate a property</h3><ul id="violations">${runs.join("")}</ul>`,
    `<p><a id="branch" hidden>explore from this step</a></p>`,
    `<h3>What may happen after step ${path.length - 1}</h3>`,
    ways.length === 0
      ? `<p class="none">Nothing: the run ends here.</p>`
      : element("ol", { id: "next", start: 0 }, ways.join("")),
    path.length > 1 ? `<p>${link(path.slice(0, -1), "undo the last event")}</p>` : "",
    others.length === 0
      ? ""
      : `<p class="none">other initial states: ${others.map((i) => link([i], String(i))).join(" ")}${
        initials > shownInitials ? ` of ${initials}` : ""
      }</p>`
  ].join("\n")
}

const way = ({ breaks, isBeyond, isIdle }: Choice, link: string): string => {
  const notes = [
    ...breaks.map((name) => element("span", { class: "fails" }, escape(`violates ${name}`))),
    ...(isIdle ? [`<span class="fate">changes nothing</span>`] : []),
    ...(isBeyond ? [`<span class="fate">beyond the boundary</span>`] : [])
  ]
  return element("li", {}, [link, ...notes].join(" "))
}
