/** An operator steers executions with the inspector in Chromium. */
import { chromium as driver } from "playwright-core"
import { expect, it, onTestFinished } from "vitest"
import { chromium, skipped } from "../../lab/explorer/chromium.js"
import { secretOf } from "../actors/operations/served.js"
import { operated } from "./operated.js"

it.skipIf(chromium === undefined)(`the inspector lists, draws and steers executions${skipped}`, async () => {
  const { begin, order, provider, reaches, url } = await operated()
  const [waiting, broken] = [await begin("a", "waiting"), await begin("broken", "suspended")]
  const browser = await driver.launch({ executablePath: chromium!, args: ["--disable-gpu"] })
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  const complaints: Array<string> = []
  page.on("pageerror", ({ message }) => complaints.push(message))
  // the first preview of a restart is refused, and the browser logs that
  page.on("console", (line) => line.text().includes("status of 409") || complaints.push(line.text()))
  const follow = (name: string) => page.getByRole("link", { name }).last().click()
  const sees = (words: string) => page.locator("main").getByText(words).first().waitFor()
  const confirm = async (name: string, word?: string) => {
    await page.locator("main").getByRole("button", { name }).click()
    if (word !== undefined) await page.locator("dialog input").fill(word)
    await page.locator("dialog").getByRole("button", { name }).click()
    await page.locator("dialog").waitFor({ state: "detached" })
  }

  await page.goto(`${url}/#token=${secretOf("writer")}`)
  await page.getByLabel("Failures by cause").getByRole("link").click()
  await page.getByRole("link", { name: broken }).waitFor()
  expect(await page.getByRole("link", { name: waiting }).count()).toBe(0)
  await follow("Workflows")
  await sees("<img src=x onerror=alert(1)>\\u001b[2J")
  await follow(broken)
  provider.isBroken = false
  await confirm("Resume")
  await sees("waits for sleep patience, signal webhook")
  const [charge, next] = await Promise.all([1, 2].map((row) => page.locator(".track i").nth(row).boundingBox()))
  expect(next!.x).toBeGreaterThan(charge!.x)
  expect(await page.locator("main img").count()).toBe(0)
  await confirm("Terminate", "terminate")
  await reaches(broken, "terminated")

  await follow("Workflows")
  await page.getByLabel("Status").selectOption("waiting")
  await page.getByRole("link", { name: broken }).waitFor({ state: "detached" })
  await follow(waiting)
  await follow("Its actor")
  await sees("This actor stores the execution")
  await follow(waiting)
  await confirm("Interrupt")
  await sees("refund")

  provider.isBroken = true
  await order("o-1")
  provider.isBroken = false
  await follow("Workflows")
  await sees("needs attention")
  await page.getByLabel("Idempotency key").fill("o-1")
  await page.getByRole("button", { name: "Search" }).click()
  await page.getByRole("link", { name: broken }).waitFor({ state: "detached" })
  await follow("Order")
  await sees("A compensation has failed")
  await confirm("Retry")
  await page.locator("main").getByRole("button", { name: "Restart" }).click()
  await page.getByLabel("debit was undone").check()
  await page.locator("dialog").getByText("was undone, and takes effect again").waitFor()
  await page.locator("dialog").getByRole("button", { name: "Restart" }).click()
  await sees("waits for signal webhook")
  await page.getByRole("button", { name: "Send a signal" }).click()
  await page.getByLabel("Value as JSON").fill(`"paid"`)
  await page.locator("dialog").getByRole("button", { name: "Send" }).click()
  await reaches("o-1", "succeeded", "Order")
  expect(complaints).toEqual([])
})
