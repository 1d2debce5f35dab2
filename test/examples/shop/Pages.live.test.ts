/** Two customers use `synod demo shop` in Chromium, while its processes are killed. One is behind a bad proxy. */
import { expect, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { chromium as driver, type Page } from "playwright-core"
import { idOf } from "../../../examples/shop/shared.js"
import { buildFirst, built } from "../../cli/support.js"
import { chromium, skipped } from "../../lab/explorer/chromium.js"
import { badProxy } from "./proxy.js"

buildFirst()

const soon = (read: () => unknown) => expect.poll(read, { timeout: 120_000, interval: 250 })
const click = (page: Page, name: string) => page.locator("nav button, aside button", { hasText: name }).click()
const seatsOf = (page: Page) => page.locator("#seats button").evaluateAll((all) => all.map((one) => one.classList[0]))
const ordersOf = (page: Page) => page.locator("article b").allTextContents()
const pick = async (page: Page, show: string, seat: number) => {
  await click(page, show)
  await page.locator("#seats button").nth(seat).click()
}

it.skipIf(chromium === undefined)(
  `two pages agree with the server after their gateway and the show's owner were killed${skipped}`,
  async ({ onTestFinished }) => {
    const folder = mkdtempSync(join(tmpdir(), "synod-pages-"))
    const demo = spawn(process.execPath, [built, "demo", "shop", "--customers", "0"], {
      env: { ...process.env, TMPDIR: folder, SYNOD_POSTGRES_URL: "the demo must not read this" },
      stdio: ["ignore", "pipe", "inherit"]
    })
    const ended = once(demo, "close")
    onTestFinished(async () => {
      demo.kill("SIGINT")
      await ended
      rmSync(folder, { recursive: true })
    })
    let output = ""
    demo.stdout.on("data", (text) => output += text)
    const browser = await driver.launch({ executablePath: chromium!, args: ["--disable-gpu"] })
    onTestFinished(() => browser.close())
    await soon(() => output).toContain("Ctrl+C")
    const [, shop, admin, token, gateway] = /shop is at (\S+)\n.* at (\S+)#token=(\S+)[^]*kill -9 (\d+)/.exec(output)!
    const started = () => [...output.matchAll(/node (\w) serves as process (\d+)/g)]
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
    const get = async (url: string) => (await fetch(url, { headers })).json()

    const proxy = await badProxy(shop!)
    onTestFinished(proxy.close)
    const errors: Array<Error> = []
    const pages = [await browser.newPage(), await browser.newPage()]
    const sockets = [0, 0]
    for (const [at, page] of pages.entries()) {
      page.on("pageerror", (error) => errors.push(error)).on("websocket", () => sockets[at]!++)
      await page.goto(at === 0 ? shop! : proxy.url)
      await pick(page, "Paxos", at)
      await pick(page, "Quorum", 7)
    }
    const agree = async (show: string, sold: ReadonlyArray<number>) => {
      const map = Array.from({ length: 500 }, (_, at) => sold.includes(at) ? "sold" : "free")
      await soon(() => get(`${shop}api/Show/${show}/SeatMap?fields={"section":4}`)).toEqual(map)
      for (const page of pages) {
        await soon(() => seatsOf(page)).toEqual(map)
        await soon(() => page.locator("#free").textContent()).toBe(`19,${1_000 - sold.length} seats are free`)
      }
    }

    // the next answers of orders are lost, each with all connections of its page
    proxy.answersToCut = 2

    // both want seat 7, and their calls wait in the gateway when it dies
    process.kill(Number(gateway), "SIGSTOP")
    for (const page of pages) await click(page, "Reserve")
    process.kill(Number(gateway), "SIGKILL")
    const orders = async () => (await Promise.all(pages.map(ordersOf))).flat()
    await soon(async () => (await orders()).sort()).toEqual(["Cancelled", "Reserved"])
    expect(Math.min(...sockets)).toBeGreaterThan(1)
    const won = (await orders()).indexOf("Reserved")
    const [winner, loser] = [pages[won]!, pages[1 - won]!]
    await click(winner, "Pay")
    await agree("quorum", [7])

    await soon(started).toHaveLength(4)
    await loser.locator("#seats button").nth(8).click()
    await click(loser, "Reserve")
    await soon(() => ordersOf(loser)).toEqual(["Reserved", "Cancelled"])
    let owner: unknown
    await soon(async () => owner = (await get(`${admin}api/describe?type=Show&id=quorum`)).owner).toMatch(/^[abc]$/)
    process.kill(Number(started().findLast(([, node]) => node === owner)![2]), "SIGKILL")
    await click(loser, "Pay")
    await agree("quorum", [7, 8])
    for (const page of pages) expect(await page.locator("#problem").textContent()).toBe("")

    await loser.reload()
    await soon(() => ordersOf(loser)).toEqual(["Paid", "Cancelled"])
    expect(await ordersOf(winner)).toEqual(["Paid"])
    for (const page of pages) await click(page, "Paxos")
    await agree("paxos", [won])
    expect([errors, proxy.answersToCut, proxy.upgrades > 0]).toEqual([[], 0, true])

    // a guest can neither report a payment, nor use the orders of another
    const post = (path: string, body: string) => fetch(`${shop}api/Order/${path}`, { method: "POST", headers, body })
    expect((await post(`${await idOf(token!)}.1/Paid`, `{"payment":"p"}`)).status).toBe(403)
    expect((await post("other.1/Cancel", "{}")).status).toBe(403)
    expect((await post("../Customer/other/RecentOrders", "{}")).status).toBe(403)

    demo.kill("SIGINT")
    expect(await ended).toEqual([0, null])
    expect(readdirSync(folder).filter((name) => name.startsWith("synod-shop"))).toEqual([])
  },
  400_000
)
