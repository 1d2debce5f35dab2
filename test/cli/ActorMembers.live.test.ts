import { DurableActors } from "synod/durable"
import { expect, it } from "vitest"
import { addresses, folder, start } from "../durable/actors/actor-node/live.js"
import { add } from "../durable/actors/actor-node/support.js"
import { call, operating } from "./support.js"

it("synod actors lists, adds, replaces and removes members, for an admin only", async () => {
  const { http, ...peers } = await addresses("http", "a", "b")
  const secretOf = (role: string) => role.padEnd(32, "x")
  const tokens = JSON.stringify(
    ["write", "admin"].map((role) => ({ name: role, token: secretOf(role), grants: [{ role }] }))
  )
  const actors = (words: string, role = "admin") =>
    call(operating(...words.split(" "), "--endpoint", `http://${http}/#token=${secretOf(role)}`))
  const a = start({ id: "a", peers: { a: peers["a"]! }, data: folder(), http, tokens })
  await a.runPromise(add())
  expect((await actors("add typo", "write")).status).not.toBe(0)
  expect((await actors("add typo")).stdout).toMatch(/^typo was added/)
  expect((await actors("members", "write")).stdout).toMatch(
    /^NODE.*\na +voter +yes +yes +0\ntypo +learner +no +no +\d+\n$/
  )
  const b = start({ id: "b", peers, join: true, data: folder() })
  await b.runPromise(DurableActors.ready)
  expect((await actors("replace typo b")).stdout).toBe("b votes, and typo was removed\n")
  expect((await actors("remove b --json")).stdout).toBe(`{"changed":true}\n`)
  await b.dispose()
  expect(await actors("remove a")).toMatchObject({ status: 1, stderr: expect.stringContaining("no voter") })
  expect(await a.runPromise(add())).toBe(2)
})
