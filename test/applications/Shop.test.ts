/** The unchanged check of examples/shop finds bugs that are planted in a copy of its handlers. */
import { expect, it } from "@effect/vitest"
import fs from "node:fs"
import { fileURLToPath } from "node:url"
import type { ActorCheck } from "synod/lab"
import { gives } from "./toys.js"

const pathOf = (file: string) => fileURLToPath(new URL(`../../${file}`, import.meta.url))
const read = (file: string) => fs.readFileSync(pathOf(file), "utf8")

const planted = async (name: string, right: string, wrong: string): Promise<ActorCheck.Options> => {
  const folder = pathOf(`build/planted/${name}`)
  const parts = read("examples/shop/actors.ts").split(right)
  expect(parts.length).toBe(2)
  fs.mkdirSync(folder, { recursive: true })
  fs.writeFileSync(`${folder}/actors.ts`, parts.join(wrong))
  for (const file of ["check.ts", "shared.ts"]) fs.writeFileSync(`${folder}/${file}`, read(`examples/shop/${file}`))
  return (await import(/* @vite-ignore */ `${folder}/check.ts`)).default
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
  await gives(
    check,
    "violated",
    "violated: just the buyer stays charged",
    /handles Paid.*\s+changes nothing/
  )
})

it("finds a payment that crosses the expiry", async () => {
  const check = await planted(
    "expiry",
    "switch (order.status)",
    `switch (order.reason === "The time ran out." ? "paying" : order.status)`
  )
  await gives(check, "violated", "handles Expired", `"cancelled" → "paid"`)
})

it("finds an order that releases the seat of another", async () => {
  const check = await planted("release", "owner !== order", "owner === undefined")
  await gives(check, "violated", /handles Taken[^]*handles Release.*\n.*removes taken/)
})

it("finds a repeated webhook that counts as a late payment", async () => {
  const check = await planted("webhook", `case "cancelled":`, `case "cancelled": case "paid":`)
  await gives(check, "violated", `"paid" → "refunding"`)
})
