import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { type Browser, chromium as driver, type Page as Tab } from "playwright-core"
import * as Choice from "synod/core/Choice"
import { networkOf } from "synod/lab/catalogue/published/RegisterClients"
import { singleDecreePaxos } from "synod/lab/catalogue/published/SingleDecreePaxos"
import { check, checkSystem } from "synod/lab/checker/Checker"
import * as ActionTrace from "synod/lab/explorer/ActionTrace"
import { ofSystem } from "synod/lab/explorer/Explorer"
import { placeToHtml, toHtml } from "synod/lab/explorer/Html"
import * as SystemTrace from "synod/lab/explorer/SystemTrace"
import { toText } from "synod/lab/explorer/Text"
import * as ActionModel from "synod/lab/model/ActionModel"
import { describe as describeEvent } from "synod/lab/model/Event"
import * as NetworkModel from "synod/lab/model/NetworkModel"
import * as Transitions from "synod/lab/model/Transitions"
import { chromium, type Page, skipped } from "./chromium.js"
import { hostile, hostileStory, story } from "./pingPong.js"

/** Returns the content of an element that the script filled. */
const filled = (dom: string, id: string): string => {
  const from = dom.indexOf(` id="${id}"`)
  const end = dom.slice(from).search(/<\/(ul|div|p|h2)>\s*(<h3>|<\/aside>|<button|<noscript)/)
  return dom.slice(dom.indexOf(">", from) + 1, from + end)
}

const textOf = (markup: string): string =>
  markup.replace(/<[^>]*>/g, " ").replace(/&lt;/g, "<").replace(/&gt;/g, ">").replace(/&quot;/g, "\"").replace(
    /&amp;/g,
    "&"
  )

const count = (text: string, pattern: RegExp): number => [...text.matchAll(pattern)].length

/** 200 steps of 11 nodes, on a network that keeps all messages. */
const long = () => {
  const model = singleDecreePaxos({ servers: 5, clients: 6, network: NetworkModel.set() })
  const choice = Choice.random(1)
  const steps = [{ event: undefined as string | undefined, state: Transitions.initial(model)[0]! }]
  for (let i = 0; i < 200; i++) {
    const next = Transitions.successors(model, steps.at(-1)!.state)
    const { after, event } = next[choice.below(next.length, "event")]!
    steps.push({ event: describeEvent(event), state: after })
  }
  return SystemTrace.make(model, { steps })
}

const violation = () => {
  const model = singleDecreePaxos({ servers: 3, clients: 2, network: networkOf("unordered"), mutant: "propose-own" })
  const { trace } = checkSystem(model).properties.find(({ verdict }) => verdict === "violated")!
  return SystemTrace.make(model, { steps: trace!, finding: "always linearizable: violated" })
}

const thrower = () => {
  const model = ActionModel.make<{ readonly n: number }>({
    name: "counter",
    initial: [{ n: 0 }],
    actions: [{ name: "add", reads: ["n"], step: ({ n }) => [{ n: n + 1 }] }],
    properties: [{
      name: "small",
      kind: "always",
      holds: ({ n }) => {
        if (n > 0) throw new RangeError(`${n} is <b>`)
        return true
      }
    }]
  })
  return ActionTrace.make(model, { steps: check(model, { exhaustive: false }).properties[0]!.trace! })
}

describe("Html", () => {
  it("loads nothing from outside", () => {
    const html = toHtml(story())
    expect(html).not.toMatch(/\b(src|srcset|action)=|url\((?!#)|@import|<link|https?:/)
    expect(html).toContain("default-src 'none'")
  })

  it("is under 1 MB with 200 steps of eleven nodes, on a network that keeps all messages", () => {
    const trace = long()
    const html = toHtml(trace)
    expect(trace.steps).toHaveLength(201)
    expect(count(html, /<a href="#\d+"/g)).toBe(201)
    expect(Buffer.byteLength(html)).toBeLessThan(1_000_000)
  })

  it("marks the step in which a property threw, and the text format shows the error", () => {
    expect(toHtml(thrower())).toContain("title=\"no longer true: small\"")
    expect(toHtml(thrower())).not.toContain("1 is <b>")
    expect(toText(thrower())).toBe(
      "counter\n0. start\n     small: true\n1. add\n     n: 0 -> 1\n     small: threw: 1 is <b>\n"
    )
  })

  it("draws lanes, and messages according to their result", () => {
    const html = toHtml(story())
    expect(count(html, /<path class="lane"/g)).toBe(2)
    const lines = (name: string) =>
      count(html, new RegExp(`<g class="${name}" data-sent="\\d+" data-ended="-?\\d+"><title>`, "g"))
    expect([lines("m delivered"), lines("m delivered copy"), lines("m lost"), lines("m inFlight")]).toEqual([
      2,
      1,
      1,
      1
    ])
    expect(count(html, /<g class="down"><title>/g)).toBe(1)
    expect(count(html, /<g class="partition"><rect[^>]*><path[^>]*><text[^>]*>partition a \| b<\/text>/g)).toBe(1)
  })

  it("draws operations in the order in which they take effect, and marks the one that no order explains", () => {
    const html = toHtml(violation())
    expect(count(html, /<circle class="point"[^>]*\/><text class="t order"/g)).toBe(3)
    expect(count(html, /<g class="operation violation"><title>4: Read, reply: A; no order/g)).toBe(1)
    expect(html).toContain("<p class=\"finding bad\">always linearizable: violated</p>")
  })

  it("draws an arrow from the last step of a cycle to its first, and says if a run stays in a state forever", () => {
    const looping = toHtml({ ...story(), loop: 4 })
    expect(count(looping, /<path class="loop"/g)).toBe(2)
    expect(count(looping, /<li class="looping" /g)).toBe(8)
    expect(looping).toContain("repeats forever from the state of step 4")
    expect(toHtml(story())).toContain("stays in this state forever")
  })

  it("does not interpret messages as markup", () => {
    const html = toHtml(hostileStory())
    expect(html).toContain("&lt;/script&gt;&lt;img src=x onerror=alert(1)&gt;")
    expect(html).not.toMatch(/<img|<\/script>[^\n]*onerror/)
    expect(count(html, /<\/script>/g)).toBe(2)
  })
})

describe.skipIf(chromium === undefined)(`Html in Chromium${skipped}`, () => {
  // a browser for each test would cost more than the tests
  let browser: Browser, page: Tab, folder: string
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "synod-explorer-"))
    browser = await driver.launch({ executablePath: chromium!, args: ["--disable-gpu"] })
    page = await browser.newPage({ viewport: { width: 1280, height: 800 } })
  })
  afterAll(async () => {
    await browser?.close()
    rmSync(folder, { recursive: true })
  })

  let files = 0

  /** Opens a page from disk at a fragment, and returns the document after its script has run. */
  const open = async (html: string, fragment: string): Promise<Page> => {
    const file = join(folder, `${files++}.html`)
    writeFileSync(file, html)
    const console: Array<string> = []
    page.removeAllListeners("console").on("console", (message) => console.push(message.text()))
    page.removeAllListeners("pageerror").on("pageerror", (error) => console.push(String(error)))
    await page.goto(`${pathToFileURL(file).href}#${fragment}`, { timeout: 0 })
    return { dom: await page.content(), console }
  }

  it("selects the step in the fragment, and shows its properties, changes, messages and state", async () => {
    const { console, dom } = await open(toHtml(story()), "3")
    expect(console).toEqual([])
    expect(dom).toMatch(/<a href="#3"[^>]* aria-current="step"/)
    expect(count(dom, /aria-current="step"/g)).toBe(1)
    expect(filled(dom, "place")).toBe("Step 3 of 11")
    expect(filled(dom, "event")).toBe("deliver a -&gt; b Ping{n: 1}")
    expect(filled(dom, "claims")).toBe("<li class=\"holds\">nobody saw a second ping</li>")
    expect(filled(dom, "changes")).toContain("<b>b.state.seen</b><del>0</del> <ins>1</ins>")
    expect(textOf(filled(dom, "messages")).replace(/\s+/g, " ").trim()).toBe(
      "a → b delivered, sent in step 1 Ping{n: 1} b → a sent, delivered in step 9 Pong{n: 1}"
    )
    expect(textOf(filled(dom, "state"))).toMatch(/b\s+durable\s*: 1\s+state\s*: \{seen: 1\}/)
    expect(count(dom, /<g class="m [^"]* on" data-sent/g)).toBe(4) // the two lines and their labels
  })

  it("contains lanes, arrows, bands and operations, also at the last step", async () => {
    const { console, dom } = await open(toHtml(violation()), "999")
    expect(console).toEqual([])
    expect(filled(dom, "place")).toBe("Step 17 of 17")
    expect(filled(dom, "claims")).toContain("<li class=\"fails\">linearizable is violated</li>")
    expect(count(dom, /<path class="lane"/g)).toBe(5)
    expect(count(dom, /<g class="operation/g)).toBe(4)
  })

  it("shows the error of a property that threw", async () => {
    const { console, dom } = await open(toHtml(thrower()), "1")
    expect(console).toEqual([])
    expect(filled(dom, "claims")).toBe("<li class=\"fails\">small threw: 1 is &lt;b&gt;</li>")
  })

  it("runs no script from a message, and shows its text", async () => {
    const { console, dom } = await open(toHtml(hostileStory()), "1")
    expect(console).toEqual([])
    expect(dom).not.toMatch(/<img/)
    expect(textOf(filled(dom, "event"))).toContain(hostile.slice(0, 40))
    expect(textOf(filled(dom, "state"))).toContain(JSON.stringify(hostile).slice(1, 40))
  })

  it("is controlled by keys, clicks on the diagram and buttons, and updates the fragment", async () => {
    const acts = [
      "press('ArrowDown')",
      "press('ArrowRight')",
      "press('ArrowUp')",
      "press('End')",
      "press('k')",
      "press('PageUp')",
      "press('Home')",
      "press('ArrowUp')",
      "document.getElementById('on').click()",
      "tap(5)",
      "document.getElementById('back').click()"
    ]
    const script = `
      const press = (key) => document.dispatchEvent(new KeyboardEvent("keydown", { key, cancelable: true }))
      const tap = (step) => {
        const { top } = document.querySelectorAll("#steps a")[step].getBoundingClientRect()
        document.getElementById("diagram").dispatchEvent(new MouseEvent("click", { clientY: top + 14 }))
      }
      document.title = [${acts.map((act) => `() => ${act}`).join()}].map((act) => (act(), location.hash)).join(" ")`
    const html = toHtml(story()).replace("</body>", () => `<script>${script}</script></body>`)
    const { console, dom } = await open(html, "0")
    expect(console).toEqual([])
    expect(dom).toContain("<title>#1 #2 #1 #11 #10 #0 #0 #0 #1 #5 #4</title>")
    expect(filled(dom, "place")).toBe("Step 4 of 11")
  })

  it("shows the whole label of each step, with the names of its fields", async () => {
    const script = `document.title = [...document.querySelectorAll("#steps .label")].filter((label) =>
      label.offsetHeight > label.parentNode.offsetHeight || label.scrollWidth > label.clientWidth).length + " cut"`
    const trace = violation()
    const { dom } = await open(toHtml(trace).replace("</body>", () => `<script>${script}</script></body>`), "0")
    expect(dom).toContain("<title>0 cut</title>")
    const labels = [...dom.matchAll(/<span class="label">([^<]*)</g)].map(([, label]) => textOf(label!))
    expect(labels).toEqual(trace.steps.map(({ label }) => label))
  })

  it("opens 200 steps at the last one", async () => {
    const { console, dom } = await open(toHtml(long()), "200")
    expect(console).toEqual([])
    expect(filled(dom, "place")).toBe("Step 200 of 200")
    expect(count(dom, /<li[^>]*><a href="#\d+"/g)).toBe(201)
  })

  it("opens a place of a state space at its last step, and links to the places after the selected one", async () => {
    const model = singleDecreePaxos({ servers: 3, clients: 2, network: networkOf("unordered") })
    const place = ofSystem(model).visit([0, 1, 0])
    if (typeof place === "string") throw new Error(place)
    const last = await open(placeToHtml(place), "")
    expect(last.console).toEqual([])
    expect(filled(last.dom, "place")).toBe("Step 2 of 2")
    expect(last.dom).toContain("<a id=\"branch\" hidden=\"\" href=\"/0/1/0\">")
    const { dom } = await open(placeToHtml(place), "1")
    expect(filled(dom, "place")).toBe("Step 1 of 2")
    expect(dom).toContain("<a id=\"branch\" href=\"/0/1\">")
  })
})
