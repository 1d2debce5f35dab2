/** The unchanged checks of examples/shop find bugs that are planted in a copy of its handlers. */
import { expect, it } from "@effect/vitest"
import fs from "node:fs"
import { fileURLToPath } from "node:url"
import type { ActorCheck } from "synod/lab"
import refundCheck from "../../../examples/shop/check-refund.js"
import { gives } from "../../lab/applications/toys.js"
import { isSoak } from "../../scale.js"

const pathOf = (file: string) => fileURLToPath(new URL(`../../../${file}`, import.meta.url))
const read = (file: string) => fs.readFileSync(pathOf(file), "utf8")

const blockOf = (page: string, kind: string) => read(page).split(`\`\`\`${kind}\n`)[1]!.split("```")[0]!

const load = async (name: string, files: Record<string, string>): Promise<ActorCheck.Options> => {
  const folder = pathOf(`build/planted/${name}`)
  fs.mkdirSync(folder, { recursive: true })
  for (const [file, code] of Object.entries(files)) fs.writeFileSync(`${folder}/${file}.ts`, code)
  return (await import(/* @vite-ignore */ `${folder}/check.ts`)).default
}

const planted = (name: string, right: string, wrong: string, check = "check") => {
  const shop = (file: string) => read(`examples/shop/${file}.ts`)
  const parts = shop("actors").split(right)
  expect(parts.length).toBe(2)
  return load(name, { actors: parts.join(wrong), check: shop(check), shared: shop("shared") })
}

it("has at most 40 lines", () => {
  expect(read("examples/shop/check.ts").trimEnd().split("\n").length).toBeLessThanOrEqual(40)
})

it("finds a double charge, because each attempt makes a new key", async () => {
  const check = await planted("key", "provider.charge(charge, key)", "provider.charge(charge, crypto.randomUUID())")
  await gives(check, "violated", "violated: nobody is charged twice", "its answer is lost", "AGAIN")
})

it("finds a refund that never comes, because a cancelled order ignores its payment", async () => {
  const check = await planted("refund", `case "cancelled":`, `case "new":`)
  await gives(check, "violated", /handles Paid.*\s+changes nothing/)
})

// these searches run the engine of workflows, and a limit of real time would depend on the load of the machine
const ofRefund = { maxFaults: isSoak ? 1 : 0, timeout: "10 minutes" } as const

it("the workflow refunds a late payment", () => gives({ ...refundCheck, ...ofRefund }, "holds"))

it("finds a workflow that reports a refund which has failed", async () => {
  const check = await planted("report", `Effect.retry(Schedule.spaced("3 seconds"))`, "Effect.ignore", "check-refund")
  await gives({ ...check, ...ofRefund }, "violated", "violated: no refund is reported too early")
})

if (isSoak) {
  it("finds a payment that crosses the expiry", async () => {
    const check = await planted(
      "expiry",
      "switch (order.status)",
      `switch (order.reason === "The time ran out." ? "paying" : order.status)`
    )
    await gives(check, "violated", "handles Expired", `"cancelled" → "paid"`)
  })
}

if (isSoak) {
  it("finds an order that releases the seat of another", async () => {
    const check = await planted("release", "owner !== order", "owner === undefined")
    await gives(check, "violated", /handles Taken[^]*handles Release.*\n.*removes taken/)
  })
}

if (isSoak) {
  it("finds a repeated webhook that counts as a late payment", async () => {
    const check = await planted("webhook", `case "cancelled":`, `case "cancelled": case "paid":`)
    await gives(check, "violated", `"paid" → "refunding"`)
  })
}

it("the check of the guide prints what its page shows, and holds after its repair", async () => {
  const block = (kind: string) => blockOf("docs/testing/actor-checks.md", kind)
  const side = (sign: string) =>
    block("diff").split("\n").flatMap((line) => line[0] === sign ? line.slice(1) : []).join("\n")
  await gives(await load("guide", { check: block("ts") }), "violated", block("text").trim())
  await gives(await load("repaired", { check: block("ts").replace(side("-"), side("+")) }), "holds")
})
