import { expect, it } from "vitest"
import { call } from "./support.js"

it("synod demo bank loses no cent through SIGKILL and SIGSTOP", async () => {
  const { status, stdout } = await call(["demo", "bank", "--accounts", "200", "--json"])
  expect([status, JSON.parse(stdout)]).toMatchObject([0, { deposited: 20_000, total: 20_000, wrongAccounts: 0 }])
}, 180_000)
