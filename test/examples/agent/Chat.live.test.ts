/** People use examples/agent in Chromium, while its model breaks, its processes are killed and its members change. */
import { Effect } from "effect"
import { rmSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { type Browser, chromium as driver } from "playwright-core"
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest"
import { freePort } from "../../../benchmarks/harness/Ports.js"
import { chromium, skipped } from "../../lab/explorer/chromium.js"
import { balance, install, run, served, soon, start, startCluster } from "./project.js"
import { type Attempt, startProvider } from "./provider.js"
import { overHttp, readAll, type Reading } from "./routes.js"

let folder: string
let browser: Browser

/** An answer as a page shows it. The status is `writing`, or how the answer has ended. */
interface Shown {
  readonly line: string
  readonly status: string
  readonly text: string
}

/** Runs in the page. It reports each answer whenever that changes. */
const observe = () => {
  const reported = new Map<string, string>()
  new MutationObserver(() => {
    for (const { children, classList, id } of document.querySelectorAll("article.agent")) {
      const text = children[1]!.querySelector(".text")!.textContent
      const shown = JSON.stringify({ line: id, status: classList[1], text })
      if (reported.get(id) !== shown) Reflect.get(window, "report")(shown)
      reported.set(id, shown)
    }
  }).observe(document, { subtree: true, childList: true, characterData: true, attributes: true })
}

const enter = async (url: string, name: string) => {
  const page = await browser.newPage()
  page.setDefaultTimeout(120_000)
  const errors: Array<Error> = []
  page.on("pageerror", (error) => errors.push(error))
  onTestFinished(async () => {
    await page.close()
    expect(errors).toEqual([])
  })

  const record: Array<Shown> = []
  await page.exposeFunction("report", (shown: string) => record.push(JSON.parse(shown)))
  await page.addInitScript(observe)
  const frames = { sent: [] as Array<string>, received: [] as Array<string> }
  page.on("websocket", (socket) => {
    socket.on("framesent", ({ payload }) => frames.sent.push(String(payload)))
    socket.on("framereceived", ({ payload }) => frames.received.push(String(payload)))
  })

  await page.goto(url)
  await page.fill("#name", name)
  await page.keyboard.press("Enter")
  await page.waitForSelector("#people .avatar, #outside h2")

  const click = (label: string) => page.getByRole("button", { name: label, exact: true }).click()
  return {
    page,
    record,
    frames,
    click,
    invite: async (user: string) => {
      await page.click("#members summary")
      await page.fill("#members input", user)
      await click("Invite")
      await page.getByLabel(`Remove ${user}`).waitFor()
      await page.click("#members summary")
    },
    erase: async (line: number) => {
      await page.click(`#line-${line} .erase`)
      await page.waitForSelector(`#line-${line}.erased`)
    },
    say: (text: string) => page.fill("#input", text).then(() => click("Send")),
    texts: (selector: string) => page.locator(selector).allTextContents(),
    people: () => page.locator("#people .avatar").evaluateAll((all) => all.map(({ title }) => title).sort())
  }
}
type Person = Awaited<ReturnType<typeof enter>>

/** Returns the attempts that a page has shown. Each text that it has ever shown must be a prefix of one of them. */
const attemptsShown = ({ record }: Person, attempts: Array<Attempt>) =>
  record.filter(({ text }) => text !== "").map((shown) => {
    const source = attempts.find(({ text }) => text.startsWith(shown.text))
    expect(source, `no attempt begins with "${shown.text}"`).toBeDefined()
    return source!
  })

/** Waits until all pages show further words of one attempt that is later than `after`, and returns that attempt. */
const midway = async (people: Array<Person>, attempts: Array<Attempt>, after?: Attempt) => {
  const isShown = async (attempt: Attempt) => {
    const drafts = await Promise.all(people.map(({ texts }) => texts(".writing .text")))
    return drafts.every(([draft]) => draft?.includes(`${attempt.number}.5 `))
  }
  let found: Attempt | undefined
  await soon(async () => {
    found = attempts.at(-1)
    return found !== undefined && found !== after && found.isOpen && await isShown(found)
  }).toBe(true)
  for (const person of people) attemptsShown(person, attempts)
  return found!
}

/** Sends a message over HTTP, and returns the status. */
const post = async (url: string, path: string, name: string, fields: object) => {
  const headers = { authorization: `Bearer ${encodeURIComponent(name)}` }
  return (await fetch(`${url}/api/Room/${path}`, { method: "POST", headers, body: JSON.stringify(fields) })).status
}

const startAlone = async (command: Array<string>, settings = {}) => {
  const port = await freePort()
  const server = start(folder, command, { ...settings, PORT: String(port), SYNOD_DATA: join(folder, `data-${port}`) })
  const url = `http://127.0.0.1:${port}`
  await served(url)
  return { ...server, url }
}

describe.skipIf(chromium === undefined)(`examples/agent${skipped}`, { timeout: 400_000 }, () => {
  beforeAll(async () => {
    folder = await install()
    browser = await driver.launch({ executablePath: chromium!, args: ["--disable-gpu"] })
  }, 400_000)

  // without minification React is its development build, whose strict mode mounts each component twice
  beforeEach(() => run(folder, "npm", "run", "build", "--", "--minify=false").then(() => {}), 120_000)

  afterAll(async () => {
    await browser?.close()
    if (folder !== undefined) rmSync(folder, { recursive: true })
  })

  it("has correct types", () => run(folder, "npm", "run", "check"))

  it("runs with one command on a model that it labels as scripted", async () => {
    rmSync(join(folder, "dist"), { recursive: true })
    const { url } = await startAlone(["npm", "start"])
    const ann = await enter(url, "Ann")
    await soon(() => ann.texts("#model")).toEqual(["Scripted model, no AI"])
    await ann.click("Email the team about lunch")
    await ann.click("Approve")
    await soon(() => ann.texts(".complete .text")).toEqual([
      expect.stringMatching(/draft/),
      expect.stringMatching(/Done/)
    ])

    await ann.invite("Bob")
    expect(await post(url, "lobby/Token", "Bob", { text: "forged" })).toBe(404)
    expect(await post(url, "lobby/Say", "Bob", { text: "x".repeat(2_001) })).toBe(400)
    expect(await post(url, `${"x".repeat(25)}/Say`, "Bob", { text: "hello" })).toBe(403)
    expect(await post(url, "lobby/Say", "x".repeat(25), { text: "hello" })).toBe(401)
    expect((await fetch(`${url}/api/user`, { headers: { authorization: "Bearer %" } })).status).toBe(401)
  })

  it("keeps rooms apart, and lets only an owner change the members or erase the lines of others", async () => {
    const { url } = await startAlone([process.execPath, "server.ts"])
    const ann = await enter(url, "Ann")
    await ann.say("In the lobby")
    const bob = await enter(url, "Bob")
    expect(await bob.texts("#outside h2")).toEqual(["You are not a member of #lobby"])
    expect(await post(url, "lobby/Say", "Bob", { text: "hello" })).toBe(403)
    expect(await post(url, "unclaimed/Read", "Bob", {})).toBe(403)

    await ann.invite("Bob")
    // the button is gone if the view has already tried again by itself
    await bob.page.evaluate(() => document.querySelector<HTMLElement>("#outside button")?.click())
    await soon(() => bob.texts(".post .text")).toEqual(["In the lobby"])
    await soon(ann.people).toEqual(["Ann", "Bob"])
    expect(await post(url, "lobby/Invite", "Bob", { user: "Cyd" })).toBe(422)
    expect(await post(url, "lobby/Remove", "Bob", { user: "Ann" })).toBe(422)
    expect(await post(url, "lobby/Remove", "Ann", { user: "Ann" })).toBe(422)
    expect(await post(url, "lobby/Erase", "Bob", { line: 0 })).toBe(422)

    await bob.page.click("nav a[href='#design']")
    await bob.page.waitForSelector("#welcome")
    await bob.say("In my own room")
    await soon(() => bob.texts(".post .text")).toEqual(["In my own room"])
    await soon(ann.people).toEqual(["Ann"])
    expect(await post(url, "design/Read", "Ann", {})).toBe(403)

    await bob.page.goBack()
    await soon(() => bob.texts(".post .text")).toEqual(["In the lobby"])
    await soon(ann.people).toEqual(["Ann", "Bob"])
  })

  it("answers the posts that arrive during an answer after it, and ignores a late Stop", async () => {
    const { attempts, settings } = await startProvider()
    const { url } = await startAlone([process.execPath, "server.ts"], settings)
    const ann = await enter(url, "Ann")
    await ann.say("One")
    const first = await midway([ann], attempts)
    for (const text of ["Two", "Three"]) await ann.say(text)
    await soon(() => ann.texts(".post .text")).toEqual(["One", "Two", "Three"])
    expect(attempts).toEqual([first])
    first.finish()

    const second = await midway([ann], attempts, first)
    expect(second.request.messages.slice(1)).toMatchObject(
      ["Ann: One", first.text, "Ann: Two", "Ann: Three"].map((content) => ({ content }))
    )
    expect(await post(url, "lobby/Stop", "Ann", { line: 1 })).toBe(200)
    second.finish()
    await soon(() => ann.texts(".writing")).toEqual([])
    expect(await ann.texts(".post .text, .complete .text")).toEqual(["One", first.text, "Two", "Three", second.text])
  })

  it("sends a removed member nothing after two seconds, and a new member no erased text", async () => {
    const { attempts, settings } = await startProvider()
    const { nodes, owner } = await startCluster(folder, settings)
    await soon(() => post(nodes[0]!.url, "lobby/Join", "Ann", {})).toBe(200)
    const host = (await owner())!
    const [first, second] = nodes.filter((node) => node !== host)
    const ann = await enter(first!.url, "Ann")
    await ann.invite("Bob")
    const bob = await enter(second!.url, "Bob")
    for (const { frames, people } of [ann, bob]) {
      await soon(people).toEqual(["Ann", "Bob"])
      await soon(() => frames.sent.filter((frame) => frame.includes(`"Join"`)).length).toBe(2) // strict mode
    }

    // the secret gets into a post, an answer and an email
    const secret = "open-sesame"
    await bob.say(`The word is ${secret}`)
    const quoting = await midway([ann, bob], attempts)
    expect(JSON.stringify(quoting.request)).toContain(secret)
    quoting.write(secret)
    quoting.call("send_email", { to: "team", subject: "The word", body: secret })
    await ann.click("Deny")
    const running = await midway([ann, bob], attempts, quoting)
    const foreign = { key: "a-key-of-ann", user: "Ann" }
    const earlier = overHttp(host.url, "Ann", "Room/lobby/Read", { "idempotency-key": foreign.key }, {})
    const streams = nodes.map(({ url }) => overHttp(url, "Bob", "Room/lobby/Read/watch?incremental=true"))
    for (const reading of [earlier, ...streams]) await soon(() => reading.text).toContain(secret)

    await ann.page.click("#members summary")
    await ann.click("Remove Bob")
    await soon(() => ann.texts("#members b")).toEqual(["Ann"])
    await Effect.runPromise(Effect.sleep("2 seconds")) // what a removal may take
    running.write("afterwards ")
    await ann.page.click("#members summary")
    await soon(() => ann.texts(".writing .text")).toEqual([expect.stringMatching(/afterwards/)])
    const framesBefore = bob.frames.received.length
    await ann.page.fill("#input", "Hm")
    running.finish()
    await soon(() => ann.texts(".complete .text")).toEqual([quoting.text, running.text])

    const heardByBob = () => [bob.frames.received.join(), ...streams.map(({ text }) => text)]
    expect(heardByBob().filter((text) => text.includes("afterwards")).length).toBe(0)
    expect(await bob.texts("#outside h2")).toEqual(["You are not a member of #lobby"])
    expect(await bob.texts("article")).toEqual([])
    expect(await ann.people()).toEqual(["Ann"])
    for (const stream of streams) {
      expect(stream).toMatchObject({ hasEnded: true, text: expect.stringContaining("Forbidden") })
    }
    expect(await post(second!.url, "lobby/Say", "Bob", { text: "hello" })).toBe(403)

    for (const line of [0, 1, 2]) await ann.erase(line)
    await ann.invite("Cyd")
    const cyd = await enter(first!.url, "Cyd")
    const gateways = nodes.map(({ url }) => readAll(url, "Cyd", foreign))
    const readings = gateways.flatMap(({ events, others, views }) => [...views, ...events, ...others])
    const presences = gateways.map(({ presence }) => presence)
    const routesOf = (all: Array<Reading>, holds: (reading: Reading) => boolean) =>
      all.filter(holds).map(({ route }) => route)
    await soon(() => routesOf([...readings, ...presences], ({ text }) => text === "")).toEqual([])

    // a stream that has given this post has given all that it would give of the past
    await cyd.say("What have I missed")
    const last = await midway([ann, cyd], attempts, running)
    await soon(() => routesOf(readings, ({ hasEnded, text }) => !hasEnded && !text.includes("I missed"))).toEqual([])
    expect(routesOf([...readings, ...presences], ({ text }) => text.includes(secret))).toEqual([])
    for (const { events, presence, views } of gateways) {
      expect(routesOf(views, ({ text }) => !text.includes("afterwards"))).toEqual([])
      expect(routesOf(events, ({ text }) => !text.includes("NotExposed"))).toEqual([])
      await soon(() => presence.text).toContain("Ann")
    }
    expect(JSON.stringify(last.request)).not.toContain(secret)
    expect(cyd.frames.received.join()).not.toContain(secret)
    for (const { page, texts } of [ann, cyd]) {
      expect(await texts(".erased")).toHaveLength(3)
      expect(await page.content()).not.toContain(secret)
    }
    expect(bob.frames.received.slice(framesBefore).filter((frame) => /"(View|Events|Entries)"/.test(frame))).toEqual([])
  })

  it("shows a prefix of one attempt through a reload, a broken model, a SIGKILL and Stop", async () => {
    const { attempts, settings } = await startProvider()
    const { nodes, owner } = await startCluster(folder, settings)
    let gateway = nodes[0]!
    const bob = await enter(await balance(() => gateway.port), "Bob")
    await bob.invite("Ann")
    await bob.say("Count for us")
    await midway([bob], attempts)
    await soon(owner).toBeDefined()
    const doomed = (await owner())!
    const [first, second] = nodes.filter((node) => node !== doomed)
    const ann = await enter(first!.url, "Ann")
    const people = [ann, bob]

    // after his reload, Bob uses the owner's gateway, so the SIGKILL takes both from him
    const reloaded = await midway(people, attempts)
    gateway = doomed
    await bob.page.reload()
    await midway(people, attempts)
    for (const person of people) await soon(person.people).toEqual(["Ann", "Bob"])

    const broken = await midway(people, attempts)
    expect(broken).toBe(reloaded)
    broken.breakOff()

    const killed = await midway(people, attempts, broken)
    expect(await owner()).toBe(doomed)
    gateway = second!
    await doomed.kill()

    const whole = await midway(people, attempts, killed)
    whole.write("The end.")
    whole.finish()
    for (const { texts } of people) await soon(() => texts(".complete .text")).toEqual([whole.text])
    for (const person of people) await soon(person.people).toEqual(["Ann", "Bob"])

    await bob.say("Once more")
    const stopped = await midway(people, attempts, whole)
    await ann.click("Stop")
    for (const { texts } of people) await soon(() => texts(".stopped small")).toEqual(["Stopped"])
    await soon(() => stopped.isOpen).toBe(false)

    // a late token of the stopped attempt would arrive before this answer ends
    await ann.say("And a last time")
    const last = await midway(people, attempts, stopped)
    last.finish()
    for (const { texts } of people) await soon(() => texts(".complete .text")).toEqual([whole.text, last.text])
    expect(last.number).toBe(stopped.number + 1)

    const answers = await ann.texts("article.agent .text")
    await bob.page.reload()
    await soon(() => bob.texts("article.agent .text")).toEqual(answers)
    for (const person of people) {
      const { record } = person
      const sources = attemptsShown(person, attempts)
      expect([broken, killed, whole, stopped, last].filter((attempt) => !sources.includes(attempt))).toEqual([])

      const afterStop = record.slice(record.findIndex(({ status }) => status === "stopped"))
      const final = { line: "line-3", status: "stopped", text: answers[1] }
      for (const shown of afterStop.filter(({ line }) => line === final.line)) expect(shown).toEqual(final)
    }

    await ann.page.fill("#input", "Hm")
    await soon(() => bob.texts("#typing")).toEqual(["Ann is typing…"])
    expect(await ann.texts("#typing")).toEqual([""])
    await ann.page.close()
    await soon(bob.people).toEqual(["Bob"])
    expect(await bob.texts("#typing")).toEqual([""])
  })

  it("runs a tool once and only after an approval, and shows markup as text", async () => {
    const { attempts, settings } = await startProvider()
    const { output, url } = await startAlone([process.execPath, "server.ts"], settings)
    const markup = "<img src=x onerror=throw(1)><script>throw 2</script>"
    const ann = await enter(url, "<i>Änn 🙂</i>")
    for (const user of ["Bob", "Cyd"]) await ann.invite(user)
    const bob = await enter(url, "Bob")
    const people = [ann, bob]
    const emails = () => output().split("pretending to send").length - 1
    const email = { to: markup, subject: markup, body: markup }
    await soon(() => bob.texts("#model")).toEqual(["local"])

    await ann.page.fill("#input", markup)
    await soon(() => bob.texts("#typing")).toEqual(["<i>Änn 🙂</i> is typing…"])
    await ann.click("Send")
    const first = await midway(people, attempts)
    expect(first.request).toMatchObject({ model: "local", tools: [{ function: { name: "send_email" } }] })
    first.write(markup)
    await soon(() => bob.texts(".writing .text")).toEqual([expect.stringContaining(markup)])
    first.call("send_email", email)
    await bob.click("Deny")

    const second = await midway(people, attempts, first)
    expect(second.request.messages.at(-1)).toMatchObject({ role: "tool", content: expect.stringContaining("denied") })
    second.call("send_email", email)
    await bob.page.waitForSelector(".asking")

    // a late approval of the first email does not count for the second
    expect(await post(url, "lobby/Decide", "Cyd", { line: 2, isApproved: true })).toBe(200)
    await bob.page.reload()
    await soon(() => bob.texts(".asking dd, .asking p")).toEqual([markup, markup, markup])
    expect(emails()).toBe(0)
    await ann.click("Approve")

    const third = await midway(people, attempts, second)
    third.breakOff()
    const fourth = await midway(people, attempts, third)
    expect(fourth.request.messages.slice(-2)).toMatchObject([
      { role: "assistant", tool_calls: [{ function: { name: "send_email", arguments: JSON.stringify(email) } }] },
      { role: "tool", content: expect.stringContaining("sent") }
    ])
    expect(fourth.request.messages.slice(-2)).toMatchObject([
      { tool_calls: [{ id: `call-${second.number}`, extra_content: second.signature }] },
      { tool_call_id: `call-${second.number}` }
    ])
    fourth.finish()
    for (const { page, texts } of people) {
      await soon(() => texts(".complete .text")).toEqual([first.text, second.text, fourth.text])
      expect(await texts(".email footer")).toEqual(["Not sent. Denied by Bob", "Sent. Approved by <i>Änn 🙂</i>"])
      expect(await texts(".post h3, .post .text")).toEqual(["<i>Änn 🙂</i>", markup])
      expect(await page.locator("body img, body script, body i").count()).toBe(0)
    }
    expect(emails()).toBe(1)
  })

  it("takes no unfinished answer for a whole one, cuts a long one, and says when the model keeps failing", async () => {
    const provider = await startProvider()
    const { attempts, settings } = provider
    const { output, url } = await startAlone([process.execPath, "server.ts"], settings)
    const ann = await enter(url, "Ann")

    await ann.say("Count for us")
    const closed = await midway([ann], attempts)
    closed.end()
    const failed = await midway([ann], attempts, closed)
    failed.end(`data: {"error":{"message":"the model is overloaded"}}\n\ndata: [DONE]\n\n`)
    const invalid = await midway([ann], attempts, failed)
    await soon(output).toContain("the model is overloaded")
    invalid.call("send_email", { to: 5 })
    const long = await midway([ann], attempts, invalid)
    for (let i = 0; i < 90; i++) long.write("word ".repeat(20))
    await soon(() => ann.texts("article small")).toEqual(["The answer was cut short."])
    await soon(() => long.isOpen).toBe(false)
    const [text] = await ann.texts(".cut .text")
    expect(text).toBe(long.text.slice(0, Math.min(text!.length, 8_000)))

    provider.isDown = true
    await ann.say("Are you there?")
    await soon(() => ann.texts(".failed small")).toEqual(["The model keeps failing. Please try again later."])
    expect(provider.refusals).toBe(4)
    expect(await ann.page.content()).not.toContain("a secret detail")
    expect(ann.frames.received.join()).not.toContain("a secret detail")
    await soon(output).toContain("a secret detail")

    provider.isDown = false
    await ann.say("And now?")
    await midway([ann], attempts, long)
  })

  it("shows the last 50 lines and loads earlier ones in pages, in an open page as in a new one", async () => {
    const { settings } = await startProvider()
    const { url } = await startAlone([process.execPath, "server.ts"], settings)
    const ann = await enter(url, "Ann")
    for (const user of ["Bob", "Cyd"]) await ann.invite(user)
    const posts = Array.from({ length: 85 }, (_, at) => `post ${at}`)
    const say = async (from: number, before: number) => {
      for (let at = from; at < before; at++) {
        expect(await post(url, "lobby/Say", "Bob", { text: posts[at] })).toBe(200)
        expect(await post(url, "lobby/Stop", "Bob", { line: 2 * at + 1 })).toBe(200)
      }
    }

    await say(0, 80)
    const people = [ann, await enter(url, "Cyd")]
    for (const { click, texts } of people) {
      await soon(() => texts(".post .text")).toEqual(posts.slice(55, 80))
      await click("Show earlier messages")
      await soon(() => texts(".post .text")).toEqual(posts.slice(25, 80))
      await click("Show earlier messages")
      await soon(() => texts(".post .text")).toEqual(posts.slice(0, 80))
      expect(await texts("#earlier")).toEqual([])
    }

    // the loaded pages follow an erasure, and take the lines that leave the latest 50
    expect(await post(url, "lobby/Erase", "Bob", { line: 0 })).toBe(200)
    await say(80, 85)
    for (const { texts } of people) await soon(() => texts(".post .text")).toEqual(posts.slice(1))
  })
})
