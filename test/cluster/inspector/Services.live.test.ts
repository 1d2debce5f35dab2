/** The inspector shows the services of a node in Chromium. */
import { Layer } from "effect"
import { chromium as driver } from "playwright-core"
import { MutualExclusion } from "synod/cluster"
import { expect, it, onTestFinished } from "vitest"
import { actors, halt, machines, startReady } from "../../durable/actors/operations/services.js"
import { chromium, skipped } from "../../lab/explorer/chromium.js"

it.skipIf(chromium === undefined)(
  `the overview has the services, with and without durable actors${skipped}`,
  async () => {
    const browser = await driver.launch({ executablePath: chromium!, args: ["--disable-gpu"] })
    onTestFinished(() => browser.close())
    const page = await browser.newPage()
    page.setDefaultTimeout(90_000)
    const complaints: Array<string> = []
    page.on("pageerror", ({ message }) => complaints.push(message))
    page.on("response", (response) => response.ok() || complaints.push(response.url()))
    const row = (text: RegExp) =>
      page.getByRole("region", { name: "Services" }).getByRole("row", { name: text }).waitFor()

    const plain = await startReady(Layer.merge(machines, MutualExclusion.layerRicartAgrawala()))
    await page.goto(plain.endpoint)
    await row(/^locks ready a replicated not in backups/)
    await page.getByRole("region", { name: "Members" }).waitFor()
    expect(await page.locator("h2").allTextContents()).toEqual(["Services", "Members"])
    expect(await page.locator("nav a").allTextContents()).toEqual(["Overview"])
    expect(await page.locator(".notice").count()).toBe(0)
    await page.keyboard.press("d")
    await page.getByText("This node runs no durable actors").waitFor()

    const full = await startReady(Layer.merge(machines, actors))
    await page.goto(full.endpoint)
    await row(/^durable actors ready a in the actor store \d/)
    expect(await page.locator("h2").allTextContents()).toEqual(expect.arrayContaining(["Hosts", "Services"]))
    await full.run(halt)
    await row(/^total halted .*its disk is gone/)
    expect(complaints).toEqual([])
  }
)
