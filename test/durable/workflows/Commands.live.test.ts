/** An operator steers the executions of a real node with `synod actors`. */
import { describe, expect, it } from "vitest"
import { call, operating, refusal } from "../../cli/support.js"
import { secretOf, served } from "../actors/operations/served.js"
import { oddName, operated } from "./operated.js"

const commandAt = (url, role = "writer") => (words) =>
  call(operating(...words.split(" "), "--endpoint", `${url}/#token=${secretOf(role)}`))

describe("synod actors workflows", () => {
  it("lists, shows and steers executions", async () => {
    const { begin, log, provider, reaches, url } = await operated()
    const actors = commandAt(url)
    const [waiting, broken] = [await begin("a", "waiting"), await begin("broken", "suspended")]
    const list = (await actors("workflows list")).stdout.split("\n")
    expect(list[1]).toMatch(new RegExp(`^Payout +${broken} +1 +suspended .*<img .*\\\\u001b`))
    expect(list[2]).toMatch(/waiting .* waits for sleep patience, signal webhook$/)
    const filtered = await actors("workflows list --status waiting --workflow Payout --workflow-version 1 --json")
    expect(JSON.parse(filtered.stdout).executionId).toBe(waiting)
    const { stdout } = await actors(`workflows show Payout ${waiting}`)
    expect(stdout).toMatch(/#+ +activity charge +succeeded +null\n.*\n.*-+ +sleep patience +open +until 2/)
    expect(stdout).not.toContain("\u001b")
    const first = await actors(`workflows show Payout ${waiting} --limit 3`)
    const rest = await actors(`workflows show Payout ${waiting} --json ${/--cursor \S+/.exec(first.stderr)}`)
    expect(JSON.parse(rest.stdout).timeline.items[0].name).toBe(oddName)
    expect(await actors("status")).toMatchObject({
      status: 0,
      stdout: expect.stringContaining("Suspended executions: 1.")
    })
    const strict = await actors("status --strict")
    expect(strict.stdout).toContain("troubled executions and dead letters: ")
    const [, listing] = /synod actors (workflows list --workflow Payout --status suspended --cause \w+)/.exec(
      strict.stdout
    )
    expect((await actors(`${listing} --since 1h --json`)).stdout.trim().split("\n")).toHaveLength(1)

    expect(refusal(await commandAt(url, "reader")(`workflows interrupt Payout ${waiting}`))).toMatch(/role write/)
    expect((await actors(`workflows interrupt Payout ${waiting} --json`)).stdout).toBe(`{"changed":true}\n`)
    await reaches(waiting, "interrupted")
    expect((await actors(`workflows show Payout ${waiting}`)).stdout).toMatch(/compensate .*\n.*activity refund/)
    provider.isBroken = false
    expect((await actors(`workflows resume Payout ${broken}`)).stdout).toMatch(/runs again/)
    await reaches(broken, "waiting")
    expect(refusal(await actors(`workflows terminate Payout ${broken}`))).toMatch(/--yes/)
    expect((await actors(`workflows terminate Payout ${broken} --yes`)).stdout).toMatch(/is terminated/)
    expect(log).toContain(`durable actors: terminate the execution "${broken}" of "Payout", by writer: done`)
    expect(refusal(await actors("workflows show Payout none"))).toMatch(/"none" of "Payout" does not exist/)
  })

  it("takes an execution as the log names it, and promises nothing for a blocked one", async () => {
    const { begin, url } = await operated()
    const actors = commandAt(url)
    const id = await begin("long", "blocked")
    expect((await actors(`workflows show Payout/${id}`)).stdout).toMatch(/Status +blocked/)
    expect(refusal(await actors("workflows show Payout"))).toMatch(/ID is missing/)
    expect(refusal(await actors("workflows resume Payout/lon"))).toMatch(/whole idempotency key.*workflows list/)
    expect(refusal(await actors("workflows show a/b/c%2Fd"))).toContain(`"c/d" of "a/b" does not exist`)
    const other = await begin("long too", "blocked")
    for (const words of [`resume Payout/${other}`, `interrupt Payout/${id}`]) {
      expect((await actors(`workflows ${words}`)).stdout).toMatch(/is tried again.* stays blocked.*\n.*12 entries/)
    }
    expect((await actors(`workflows terminate Payout/${other} --yes`)).stdout).toMatch(/is terminated/)
  })

  it("notices and repairs an order of which only the number is known", async () => {
    const { order, provider, reaches, url } = await operated()
    const actors = commandAt(url)
    const said = async (words) => (await actors(`workflows ${words}`)).stdout
    await order("o-1")
    await order("o-2")
    await expect.poll(() => actors("status"), { timeout: 30_000, interval: 1_000 }).toMatchObject({
      status: 1,
      stdout: expect.stringMatching(/whose compensation has failed: 2\.[^]*a compensation of "o-1" has failed/)
    })
    const headers = { authorization: `Bearer ${secretOf("reader")}` }
    await expect.poll(async () => (await fetch(`${url}/metrics`, { headers })).text(), { timeout: 30_000 })
      .toMatch(/troubled_executions\{.*"compensation"\} 2/)
    expect(await said("list")).toMatch(/o-2 +needs attention.*\n.*o-1/)
    expect(await said("list --idempotency-key o-1")).not.toContain("o-2")
    expect(await said("show o-1")).toMatch(/Key +o-1[^]*Last failure[^]*operated\.ts/)
    expect(refusal(await actors("workflows dismiss o-2"))).toMatch(/--yes/)
    expect(await said("dismiss o-2 --yes")).toMatch(/is dismissed/)
    provider.isBroken = false
    expect(await said("retry o-1 --force")).toMatch(/runs its failed compensations again/)
    await reaches("o-1", "failed", "Order")
    expect(refusal(await actors("workflows restart o-1"))).toMatch(/--undone none/)
    expect(await actors("workflows restart o-1 --undone none")).toMatchObject({
      status: 1,
      stderr: expect.stringContaining(`the compensation of "debit" has succeeded ("refund" succeeded)`)
    })
    expect(await said("restart o-1 --undone none --force")).toMatch(/debit +succeeded +runs again[^]*refund succeeded/)
    const preview = await said("restart o-1 --undone debit")
    expect(preview).toMatch(/check +succeeded +keeps.*\n.*debit +succeeded +was undone/)
    expect(await said(`restart o-1 --undone debit ${/--revision \S+/.exec(preview)}`)).toMatch(/is restarted/)
    await reaches("o-1", "waiting", "Order")
    expect(refusal(await actors("workflows signal o-1 --name webhook --value paid"))).toMatch(/must be JSON/)
    expect(await said(`signal o-1 --name webhook --value "paid"`)).toMatch(/has got the signal/)
    await reaches("o-1", "succeeded", "Order")
    await expect.poll(() => actors("status"), { timeout: 30_000, interval: 1_000 }).toMatchObject({ status: 0 })
  })

  it("refuses the repairs that would strand an execution", async () => {
    const { begin, log, send, url } = await operated()
    const actors = commandAt(url)
    const [waiting, blocked] = [await begin("a", "waiting"), await begin("long", "blocked")]
    const described = async (id) => (await send(`/api/describe?type=WorkflowExecution&id=Payout/${id}`)).body
    const { reminders, revision, state } = await described(waiting)
    const actor = `WorkflowExecution Payout/${waiting}`
    for (
      const [words, reason] of [
        [`discard ${reminders.items[0].key}`, /would wait for it forever/],
        [`discard ${(await described(blocked)).jobs.items[0].key}`, /would wait for it forever/],
        [`purge ${actor} --yes`, /is waiting, .* Interrupt it first/],
        [`ask ${actor} ChildEnded {"child":"x","exit":""}`, /only the engine/],
        [`set-state ${actor} ${state.replaceAll(" ", "")} --revision ${revision}`, /only the engine/]
      ] as const
    ) expect(await actors(words), words).toMatchObject({ status: 1, stderr: expect.stringMatching(reason) })
    expect(log.filter((line) => line.includes("discard, by writer: this belongs to"))).toHaveLength(2)
    expect((await actors(`ask Account ann Deposit {"amount":5}`)).stdout).toBe("5\n")
    expect((await actors("discard job/0/none")).stdout).toMatch(/nothing to discard/)
    await actors(`workflows terminate Payout ${waiting} --yes`)
    expect((await actors(`purge ${actor} --yes`)).stdout).toMatch(/is erased/)

    await expect.poll(() => actors("status"), { timeout: 30_000, interval: 500 }).toMatchObject({
      status: 1,
      stdout: expect.stringMatching(new RegExp(`Payout/${blocked} .*blocked, because its history has 12 entries`))
    })
  })

  it("refuses odd input without a defect", async () => {
    const { begin, send } = await operated()
    const usual = { workflow: "Payout", executionId: await begin("a", "waiting") }
    const routes = {
      executions: ["status", "workflow", "version", "cursor", "idempotencyKey", "trouble"],
      execution: ["workflow", "executionId", "cursor"],
      "resume-execution": ["workflow", "executionId"],
      "signal-execution": ["executionId", "name"],
      "restart-execution": ["executionId", "revision"],
      discard: ["key"]
    }
    for (const [route, names] of Object.entries(routes)) {
      for (const name of names) {
        for (const odd of ["", "\0\ud800", "0/x", "reminder/0/:x", "waiting.", "%".repeat(1_000), "x".repeat(5_000)]) {
          const given = { ...names.includes("executionId") && usual, [name]: odd }
          const { status } = await (route.startsWith("execution")
            ? send(`/api/${route}?${new URLSearchParams(given)}`)
            : send(`/api/${route}`, given))
          expect(status, `${route} ${name} ${odd.slice(0, 12)}`).toBeLessThan(500)
        }
      }
    }
  })

  it("says that a node has no workflows, and has a help for each action", async () => {
    const actors = commandAt((await served()).url)
    expect(refusal(await actors("workflows list"))).toMatch(/this node runs no workflows/)
    expect(refusal(await actors("workflows shw"))).toMatch(/actors workflows: unknown action "shw".*show/)
    expect((await actors("workflows --help")).stdout).toMatch(/Usage: synod actors workflows ACTION[^]*\n {2}terminate/)
    expect((await actors("workflows resume --help")).stdout).toMatch(
      /synod actors workflows resume WORKFLOW ID[^]*--force/
    )
  })
})
