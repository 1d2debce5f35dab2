/** An operator uses the inspector of a real node in Chromium. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "@effect/vitest"
import { Effect, Layer, ManagedRuntime, Schedule, Schema } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type Browser, chromium as driver, type Page } from "playwright-core"
import { Actor, ActorAdmin, ActorNode, ActorStore, DurableActor, DurableActors } from "synod/durable"
import { onTestFinished, vi } from "vitest"
import { chromium, skipped } from "../../lab/explorer/chromium.js"

const text = { text: Schema.String }
class Write extends Actor.Message("Write", text) {}
class Append extends Actor.Request("Append", { payload: text, success: Schema.String }) {}
class Read extends Actor.Request("Read", { success: Schema.String }) {}
class Hang extends Actor.Message("Hang") {}
class Plan extends Actor.Message("Plan", text) {}
class Print extends Actor.Message("Print", text) {}
class Post extends Actor.Message("Post", { to: Schema.String }) {}

let prints = 0

const Note = DurableActor.make("Note", {
  messages: [Read, Write, Append, Hang, Plan, Post],
  jobs: [Print],
  jobOptions: { Print: { retry: Schedule.spaced("1 hour") } },
  state: Schema.Struct(text),
  initial: () => ({ text: "" }),
  events: Schema.String,
  collections: { drafts: DurableActor.map(Schema.String, Schema.String) },
  indexes: { text: (note) => note.text }
}).on((self) => ({
  Read: (note) => Actor.reply(note.text, note),
  Write: (note, { text }) => note.text === "locked" ? Effect.die(new Error(`cannot write ${text}`)) : { text },
  Append: (note, { text }) => Actor.reply(note.text + text, { text: note.text + text }),
  Hang: () => Effect.never,
  Post: (note, { to }) => {
    for (const text of "abcde") self.send(Note, to, new Write({ text }))
    return note
  },
  Plan: (_, { text }) => {
    self.collections.drafts.set(text, text)
    self.publish(text)
    self.remind(text, { after: "1 day" }, new Write({ text }))
    self.run(new Print({ text }))
    return { text }
  }
}), { Print: ({ text }) => Effect.suspend(() => Effect.fail(`attempt ${++prints}: ${text}`)) })

const markup = `</script><img src=x onerror=alert(1)> &amp;id=%41#?/+`
const writer = "writer+writer/writer="
const reader = "reader-reader-reader"
const tokens = JSON.stringify([
  { name: "ann", token: writer, grants: [{ role: "write" }] },
  { name: "probe", token: "probe-probe-probe", grants: [] },
  { name: "bob", token: reader, grants: [{ role: "read" }] }
])

describe.skipIf(chromium === undefined)(`the inspector in Chromium${skipped}`, () => {
  let data: string, url: string, browser: Browser, page: Page
  let node: ManagedRuntime.ManagedRuntime<ActorStore.ActorStore | DurableActors.DurableActors, unknown>
  const complaints: Array<string> = []

  const call = (id: string, message: Write | Hang | Plan | Post, send = DurableActor.execute) =>
    node.runPromise(Effect.flatMap(DurableActor.ref(Note, id), (ref) => send(ref, message)))
  const read = (id: string) =>
    node.runPromise(Effect.flatMap(DurableActor.ref(Note, id), (ref) => DurableActor.ask(ref, new Read())))

  const sees = (words: string | RegExp, within = "body") => page.locator(within).getByText(words).first().waitFor()
  const button = (name: string, within = "main") => page.locator(within).getByRole("button", { name, exact: true })
  const follow = (name: string) => page.getByRole("link", { name }).last().click()
  const open = async (id: string) => {
    await page.goto(`${url}/#/actor?${new URLSearchParams({ type: "Note", id })}`)
    await sees(id, "h1")
  }
  const confirm = async (verb: string) => {
    await button(verb).click()
    await button(verb, "dialog").click()
    await page.locator("dialog").waitFor({ state: "detached" })
  }

  beforeAll(async () => {
    data = mkdtempSync(join(tmpdir(), "synod-inspector-"))
    const served = Effect.map(ActorAdmin.serve({ http: "127.0.0.1:0", tokens }), (server) => url = server.url)
    const patience = { timeout: "2 minutes", stepTimeout: "1 hour", transactionTimeout: "1 hour" } as const
    const actors = ActorNode.layer([Note], { data, partitions: 4, ...patience })
    node = ManagedRuntime.make(Layer.provideMerge(Layer.effectDiscard(served), actors))
    await node.runPromise(DurableActors.ready)
    browser = await driver.launch({ executablePath: chromium!, args: ["--disable-gpu"] })
    page = await (await browser.newContext()).newPage()
    page.on("pageerror", ({ message }) => complaints.push(message))
    page.on("console", (line) => line.text().startsWith("Failed to load resource") || complaints.push(line.text()))
    page.on("request", (request) => request.url().startsWith(`${url}/`) || complaints.push(request.url()))
  })

  beforeEach(async () => {
    await page.goto(`${url}/#token=${writer}`)
    await sees("Needs attention")
  })

  afterEach(() => expect(complaints.splice(0)).toEqual([]))

  afterAll(async () => {
    await browser?.close()
    await node.dispose()
    rmSync(data, { recursive: true, force: true })
  })

  it("shows hosts and rates, and removes the token from the address", async () => {
    expect(page.url()).toBe(`${url}/#/`)
    await sees("serving")
    await sees("all 4 have a host")
    const rate = () => read("busy").then(() => page.locator("[aria-label=Rate] dd").first().textContent())
    await expect.poll(rate, { timeout: 30_000, interval: 200 }).toMatch(/[1-9]/)
    await sees("busy", "[aria-label='Busiest actors']")
  })

  it("finds actors by keyboard, by an index, and page by page", async () => {
    await Promise.all(Array.from({ length: 60 }, (_, n) => call(`n${n + 10}`, new Write({ text: `t${n + 10}` }))))
    await page.keyboard.press("/")
    await page.locator("input:focus").pressSequentially("n42\n")
    await page.locator("tbody tr:only-child").waitFor()
    for (const key of ["Escape", "j", "Enter"]) await page.keyboard.press(key)
    await sees("t42", "[aria-label=State]")
    await page.goBack()
    await page.getByLabel("Find by").selectOption("text")
    await page.getByLabel("Begins with", { exact: true }).pressSequentially("t\n")
    await page.waitForURL(/prefix=t/)
    await follow("Next page")
    await sees("n69")
    await page.getByLabel("Equals").pressSequentially("absent\n")
    await sees("No actors found")
  })

  it("shows markup as text in each part of an actor, and ends what waits", async () => {
    await call(markup, new Plan({ text: markup }))
    await follow("Actors")
    await follow(markup)
    await sees(markup, "h1")
    await page.reload()
    await sees(markup, "[aria-label=State]")
    for (const [tab, column] of [["drafts", "Key"], ["Events", "Event"], ["Reminders", "Due"], ["Jobs", "Failures"]]) {
      await follow(tab!)
      await sees(column!, "thead")
      await sees(markup, "tbody")
      expect(await page.locator("body :is(img, script)").count()).toBe(0)
    }
    await confirm("Retry")
    await sees(`attempt 2: ${markup}`)
    await confirm("Discard")
    await sees("Jobs: nothing to show")
  })

  it("finds a stuck actor, and interrupts only the step that the operator has seen", async () => {
    const [first, second] = [1, 2].map(() => call("stuck", new Hang()).catch(String))
    await page.getByLabel("Needs attention").getByRole("link", { name: "stuck" }).click()
    await button("Interrupt").click()
    await fetch(`${url}/api/interrupt`, {
      method: "POST",
      headers: { authorization: `Bearer ${writer}`, "content-type": "application/json" },
      body: JSON.stringify({ type: "Note", id: "stuck" })
    })
    await first
    await sees("crashed", "tbody")
    await button("Interrupt", "dialog").click()
    await sees("The step had already ended.")
    await confirm("Interrupt")
    expect(await second).toContain("interrupted by ann")
  })

  it("replaces only a valid and unchanged state, and resends a dead letter", async () => {
    const replace = async (json: string) => {
      await page.getByLabel("State as JSON").fill(json)
      await button("Replace the state", "dialog").click()
    }
    await call("safe", new Write({ text: "open" }))
    await open("safe")
    await button("Edit").click()
    await call("safe", new Write({ text: "locked" }))
    await call("safe", new Write({ text: markup }), DurableActor.tell)
    await sees("Dead letters 1")
    await replace(`{"text": 5}`)
    await sees("string", "dialog [role=alert]")
    await replace(`{"text": "late"}`)
    await sees("has changed", "dialog [role=alert]")
    await page.keyboard.press("Escape")
    await button("Edit").click()
    await replace(`{"text": "repaired"}`)
    await sees("repaired", "[aria-label=State]")
    await page.keyboard.press("d")
    await sees("Dead letters", "h1")
    await sees(`cannot write ${markup}`)
    await confirm("Resend")
    await sees("No dead letters")
    await expect.poll(() => read("safe"), { timeout: 30_000 }).toBe(markup)
  })

  it("sends a message once, also if the operator repeats it after a lost answer", async () => {
    await open("once")
    await button("Send a message").click()
    await page.locator("dialog select").selectOption("Append")
    await sees(`"text": string`, "dialog")
    await page.getByLabel("Fields as JSON").fill(`{"text": "x"}`)
    await page.route("**/api/ask", (route) => route.fetch().then(() => route.abort()), { times: 1 })
    await button("Send", "dialog").click()
    await sees("may have taken effect")
    await button("Send", "dialog").click()
    await sees(`"x"`, "output")
    await button("Send another", "dialog").dblclick({ delay: 300 })
    await sees(`"xx"`, "output")
    expect(await read("once")).toBe("xx")
  })

  it("gives another message its own key after a lost answer, and shows no old result beside it", async () => {
    const send = async (json: string) => {
      await page.getByLabel("Fields as JSON").fill(json)
      expect(await page.locator("dialog :is(output, [role=alert])").count()).toBe(0)
      await button("Send", "dialog").click()
    }
    await open("twice")
    await button("Send a message").click()
    await page.locator("dialog select").selectOption("Append")
    await page.route("**/api/ask", (route) => route.fetch().then(() => route.abort()), { times: 1 })
    await send(`{"text": "x"}`)
    await sees("may have taken effect")
    await send(`{"text": "y"}`)
    await sees(`"xy"`, "output")
    await send(`{ "text":"x" }`)
    await sees(`"x"`, "output")
    expect(await read("twice")).toBe("xy")
  })

  it("shows a job that keeps failing at the top of its actor, with its repair", async () => {
    await call("printer", new Plan({ text: "no paper" }))
    await open("printer")
    await follow("Jobs")
    for (const failures of [1, 2]) {
      await page.getByRole("row", { name: `delayed ${failures}` }).waitFor()
      await confirm("Retry")
    }
    await open("printer")
    await sees(/the job Print has failed 3 times: attempt \d+: no paper/, "main > [role=alert]")
    await sees("stuck", "header.heading")
    await button("Retry", "main > [role=alert]").waitFor()
    await confirm("Discard")
    await page.locator("main > .notice").waitFor({ state: "detached" })
  })

  it("shows a dead letter at the top of its actor, with its repair", async () => {
    await call("sealed", new Write({ text: "locked" }))
    await call("sealed", new Write({ text: "late" }), DurableActor.tell)
    await open("sealed")
    await sees(/Write was given up: .*cannot write late/, "main > [role=alert]")
    await button("Resend", "main > [role=alert]").waitFor()
    await confirm("Discard")
    await page.locator("main > .notice").waitFor({ state: "detached" })
  })

  it("shows a step that hangs first, and the sends behind it in one line", async () => {
    const hanging = call("jammed", new Hang()).catch(String)
    await open("jammed")
    await button("Interrupt").waitFor()
    await call("sender", new Post({ to: "jammed" }))
    await sees("5 sends wait", "main > .notice")
    expect(await page.locator("main > .notice").allTextContents()).toEqual([
      expect.stringMatching(/^A step is stuck .*Hang.* has not ended.*Interrupt$/),
      expect.stringMatching(/^Held up 5 sends wait\. The oldest, Write for Note jammed, /)
    ])
    await confirm("Interrupt")
    await hanging
    await page.locator("main > .notice").first().waitFor({ state: "detached" })
  })

  it("refuses to pause a mistyped id", async () => {
    await open("mistyped")
    await sees("No such actor", ".notice")
    await button("Pause").click()
    await button("Pause", "dialog").click()
    await sees(`no such actor: Note "mistyped"`, "dialog [role=alert]")
    expect(await read("mistyped")).toBe("")
    await page.keyboard.press("Escape")
  })

  it("opens a link in a second tab, signs both out, and takes a link for a token", async () => {
    await open("tabbed")
    const tab = await page.context().newPage()
    onTestFinished(() => tab.close())
    await tab.goto(page.url())
    await tab.locator("h1").getByText("tabbed").waitFor()
    await tab.getByRole("button", { name: "Sign out (ann)" }).click()
    await page.getByLabel("Token").fill("file:///home/ann/synod/8080.html")
    await button("Sign in").click()
    await sees("Open it in the address bar")
    await page.getByLabel("Token").fill(`${url}/#token=${writer}`)
    await button("Sign in").click()
    await sees("tabbed", "h1")
    expect(await tab.getByLabel("Token").count()).toBe(1)
  })

  it("pauses and resumes, and purges only after the operator has typed the id", async () => {
    await call("old", new Write({ text: "kept" }))
    await open("old")
    await confirm("Pause")
    await expect(read("old")).rejects.toThrow("paused")
    await confirm("Resume")
    await button("Purge").click()
    await page.locator("input:focus").pressSequentially("ol\n")
    expect(await button("Purge", "dialog").isDisabled()).toBe(true)
    expect(await read("old")).toBe("kept")
    await page.keyboard.type("d\n")
    await sees("No stored state")
  })

  it("keeps the last answer while it is offline, and recovers by itself", async () => {
    await page.context().setOffline(true)
    await sees("You see its last answer")
    await sees("serving")
    await page.context().setOffline(false)
    await sees("Live · node a")
  })

  it("names a silent store, a silent host, and the pause after a restore", async () => {
    await page.route("**/api/overview", async (route) => {
      const real = await (await route.fetch()).json()
      const hosts = [
        { ...real.hosts[0], node: "b", report: null, problem: "b is silent" },
        { ...real.hosts[0], node: "c" }
      ]
      await route.fulfill({ json: { ...real, node: "c", hosts, problem: "no majority", isPaused: true } })
    })
    for (const words of ["no majority", "no store", "b is silent", "b has sent no report", "4 without a host"]) {
      await sees(words)
    }
    await confirm("Resume all")
    await page.unrouteAll({ behavior: "wait" })
  })

  it("works behind a proxy that gives it a prefix", async () => {
    await page.route("**", async (route) => {
      const rest = route.request().url().split(/\/ops(?:\/|$)/)[1]
      await (rest === undefined ? route.abort() : route.continue({ url: `${url}/${rest}` }))
    })
    await page.goto(`${url}/ops#token=${reader}`)
    await sees("serving")
    await page.unrouteAll({ behavior: "wait" })
  })

  const write = (id: string) => DurableActor.part(Note, id, new Write({ text: "t" }))
  const transact = (...parts) => node.runPromise(Effect.exit(DurableActor.transaction(parts)))

  it("shows a lock that lasts, and the part that waits for it", async () => {
    const first = transact(write("tx1"), DurableActor.part(Note, "tx2", new Hang()))
    await sees("gone on to Note \"tx2\"", "[aria-label='Lasting transactions']")
    const second = transact(write("tx1"))
    await sees("1 locked actor · 1 waiting message")
    await sees("2 open transactions", "header.heading")
    await page.locator("[aria-label='Lasting transactions']").getByRole("link", { name: "tx1" }).click()
    await sees("Its mailbox has 1 message", ".notice")
    await follow("Transactions")
    await sees("has locked it for Write", "tbody")
    await open("tx2")
    await confirm("Interrupt")
    expect([(await first)._tag, (await second)._tag]).toEqual(["Failure", "Success"])
  })

  it("offers no change of the send with which a transaction with stored locks goes on", async () => {
    const store = await node.runPromise(ActorStore.ActorStore)
    const asBefore = vi.spyOn(store, "takesForeignWrites").mockReturnValue(false)
    onTestFinished(() => asBefore.mockRestore())
    const hanging = transact(write("tx3"), DurableActor.part(Note, "tx4", new Hang()))
    await sees("gone on to Note \"tx4\"", "[aria-label='Lasting transactions']")
    await open("tx4")
    await follow("Sends")
    await sees("(transaction)", "tbody")
    expect(await page.locator("tbody").locator("a, button").count()).toBe(0)
    await confirm("Interrupt")
    expect((await hanging)._tag).toBe("Failure")
  })

  it("explains a wrong link", async () => {
    await page.goto(`${url}/#/actor?type=Nope&id=%`)
    await sees("Nope", "[role=alert]")
    await page.goto(`${url}/#/nowhere`)
    await sees("This page does not exist")
  })

  it("keeps a link through the sign-in, and offers a read-only token no change", async () => {
    await open("linked")
    await button("Sign out (ann)", "header").click()
    await page.reload()
    await page.getByLabel("Token").pressSequentially("wrong\n")
    await sees("refused the token")
    await page.getByLabel("Token").pressSequentially("probe-probe-probe\n")
    await sees("needs the role read")
    await page.getByLabel("Token").pressSequentially(`${reader}\n`)
    await sees("linked", "h1")
    await sees("Read-only")
    expect(await page.locator("main button:enabled").count()).toBe(0)
  })
})
