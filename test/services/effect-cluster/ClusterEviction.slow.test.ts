/** The machine of a cluster's messages, under generated commands. */
import { describe, expect, it } from "@effect/vitest"
import { createHash } from "node:crypto"
import { decodeSync, encodeSync } from "synod/network/Codec"
import { messagesMachine } from "synod/services/effect-cluster/internal/codecs"
import type { Command, State } from "synod/services/effect-cluster/internal/messages"
import { totalBytes } from "synod/services/effect-cluster/internal/tables"
import { storedParentOf } from "synod/services/effect-cluster/internal/workflows"
import { generate, maxBytes } from "./clusterCommands.js"

const machine = messagesMachine("messages")
const seeds = Array.from({ length: 10 }, (_, index) => index + 1)
const upgrade: Command = { _tag: "Upgrade", reserve: 3_000 }
const after = (state: State, commands: ReadonlyArray<Command>) => machine.applyAll!(state, commands)[0]
const bytesOf = (state: State) => Buffer.from(encodeSync(machine.state, state)).toString("base64")

const isOpen = ({ keys, requests }: State, workflow: string): boolean => {
  const run = requests.get(keys.get(workflow) ?? "")
  return run !== undefined && (run.isSuspended || run.place === undefined)
}

/** Commands of the earlier release with an upgrade among them, and sweeps after it. */
const history = (seed: number) =>
  generate(seed, 400).flatMap((command, index): ReadonlyArray<Command> => {
    if (index === 3 * seed) return [upgrade, command]
    return index > 3 * seed && index % 25 === 0
      ? [{ _tag: "Sweep", place: 1e9, resultPlace: 1e9, revision: 1e9 }, command]
      : [command]
  })

const tick = (minute: number): Command => ({ _tag: "Tick", minute })

describe("the messages of a cluster", () => {
  // each hash was computed by the machine of its release
  it.each([
    [
      "the upgrade",
      "0.2.0",
      (seed: number) => generate(seed, 400),
      "ab6c741e0a621295fcbf7e2ad5c89fef375bd0f6a3e9faae1c1765c7407b16cb"
    ],
    ["the first tick", "0.3.0", history, "aca823ebbea0a1915f6bec7e00ee66aeda1ab4247874935a75343f58627dc919"]
  ])("law: until %s, commands, results and states have the bytes of release %s", (_, __, commandsOf, expected) => {
    const hash = createHash("sha256")
    for (const seed of seeds) {
      commandsOf(seed).reduce((before, command) => {
        const [state, result] = machine.apply(before, command)
        hash.update(encodeSync(machine.command, command)).update(encodeSync(machine.result, result))
        hash.update(encodeSync(machine.state, state))
        return state
      }, machine.initial)
    }
    expect(hash.digest("hex")).toBe(expected)
  })

  it("law: a primary key is accepted once until its entity is cleared, also through snapshots", () => {
    let evicted = 0
    for (const seed of seeds) {
      const accepted = new Map<string, string>()
      const start = after(machine.initial, [upgrade, tick(1)])
      const end = history(seed).reduce((before, command, index) => {
        const restored = index % 7 === 0 ? decodeSync(machine.state, encodeSync(machine.state, before)) : before
        const [state, { _tag }] = machine.apply(restored, command)
        for (const [key, address] of accepted) {
          if (command._tag === "Clear" && address === command.address) accepted.delete(key)
        }
        if (command._tag !== "Save" || command.key === undefined || command.key.includes("deferred")) return state
        expect(_tag === "Duplicate" || _tag === "Evicted", command.key).toBe(accepted.has(command.key))
        if (_tag === "Done") accepted.set(command.key, command.address)
        if (_tag === "Evicted") evicted++
        return state
      }, start)
      expect(bytesOf(end)).toBe(bytesOf(after(start, history(seed))))
    }
    expect(evicted).toBeGreaterThan(10)
  })

  it("law: until the command KeepKeys, a key stays for an hour, and longer while there is room; new keys are refused meanwhile", () => {
    const order = (number: number) => {
      const id = String(number)
      const request = { id, key: id, heldBy: undefined, shard: "", address: "a", envelope: "{}", deliverAt: undefined }
      const reply = { id, reply: id, sequence: undefined, isSuspended: false, body: "", maxBytes }
      return [{ _tag: "Save", ...request, maxBytes }, { _tag: "Reply", ...reply }] as const
    }
    const full = after(machine.initial, [upgrade, tick(1), ...Array.from({ length: 400 }, (_, i) => order(i)).flat()])
    const resultsAt = (minute: number) =>
      [0, 100, 400].map((number) => machine.apply(after(full, [tick(minute)]), order(number)[0])[1]._tag)
    expect(resultsAt(61)).toEqual(["Evicted", "Evicted", "TooManyKeys"])
    expect(resultsAt(62)).toEqual(["Done", "Evicted", "Done"])
  })

  it("law: no request is evicted while a workflow that needs it is open", () => {
    let checked = 0
    for (const seed of seeds) {
      let state = machine.initial
      let needs: Array<{ readonly workflow: string; readonly id: string; readonly address: string }> = []
      for (const command of history(seed)) {
        const [next, result] = machine.apply(state, command)
        state = next
        if (command._tag === "Save" && result._tag !== "Full") {
          const id = result._tag === "Duplicate" ? result.original : command.id
          // the earlier release did not store the further parents of a child
          const parent = id === command.id || state.reserve > 0 ? storedParentOf(command) : undefined
          for (const workflow of [command.heldBy, parent]) if (workflow) needs.push({ ...command, workflow, id })
        }
        needs = needs.filter(({ address, id, workflow }) =>
          isOpen(state, workflow) && !(command._tag === "Clear" && command.address === address) &&
          (state.reserve > 0 || state.requests.has(id))
        )
        expect(needs.filter(({ id }) => !state.requests.has(id)), `seed ${seed}`).toEqual([])
        checked += needs.length
      }
    }
    expect(checked).toBeGreaterThan(10_000)
  })

  it("law: only a sweep removes the result of a workflow that was resumed", () => {
    let checked = 0
    for (const seed of Array.from({ length: 30 }, (_, index) => index + 1)) {
      const resumed = new Set<string>()
      generate(seed, 400).reduce((before, command) => {
        const state = after(before, [command])
        const { heldBy, key } = ("id" in command && before.requests.get(command.id)) || {}
        if (command._tag === "Reset" && key !== undefined && key === heldBy) resumed.add(command.id)
        for (const id of resumed) {
          if (command._tag === "Clear" && !state.requests.has(id)) resumed.delete(id)
          else if (++checked > 0 && !state.requests.has(id)) expect.fail(`seed ${seed}: request ${id} is gone`)
        }
        return state
      }, after(machine.initial, [{ _tag: "Upgrade", reserve: 1 }]))
    }
    expect(checked).toBeGreaterThan(1_000)
  })

  it("refuses new workflows while too many results wait, and accepts them after the sweep", () => {
    const run = (number: number) => {
      const [id, key] = [String(number), `Workflow/Job/${number}/run/`]
      const request = { id, key, heldBy: key, shard: "", address: id, envelope: "{}", deliverAt: undefined, maxBytes }
      const reply = { id, reply: id, sequence: undefined, isSuspended: false, body: "x".repeat(2_000), maxBytes }
      return [{ _tag: "Save", ...request }, { _tag: "Reset", id }, { _tag: "Reply", ...reply }] as const
    }
    const full = after(machine.initial, [upgrade, ...Array.from({ length: 50 }, (_, number) => run(number)).flat()])
    expect(totalBytes(full)).toBeLessThan(2.5 * maxBytes)
    expect(machine.apply(full, run(50)[0])[1]._tag).toBe("Full")
    const swept = after(full, [{ _tag: "Sweep", place: 0, resultPlace: 1e9, revision: 0 }])
    expect(machine.apply(swept, run(50)[0])[1]._tag).toBe("Done")
  })

  it("law: a state is the same in one batch, command by command, and through snapshots", () => {
    for (const seed of seeds) {
      const stepwise = history(seed).reduce((state, command, index) => {
        const start = index % 7 === 0 ? decodeSync(machine.state, encodeSync(machine.state, state)) : state
        return machine.apply(start, command)[0]
      }, machine.initial)
      expect(bytesOf(stepwise)).toBe(bytesOf(after(machine.initial, history(seed))))
    }
  })

  it("law: when all work has ended, all space is free again", () => {
    for (const seed of seeds) {
      const state = after(machine.initial, [...history(seed), { _tag: "Part", message: "lost", number: 0, text: "é" }])
      const reply = { reply: "last", sequence: undefined, isSuspended: false, body: "", maxBytes }
      const ended = after(
        state,
        Array.from(state.requests).flatMap(([id]) => [{ _tag: "Reset", id }, { _tag: "Reply", id, ...reply }] as const)
      )
      const large = { id: "large", shard: "", address: "large", envelope: "x".repeat(maxBytes - 300), maxBytes }
      const none = { key: undefined, deliverAt: undefined, heldBy: undefined }
      expect(machine.apply(ended, { _tag: "Save", ...large, ...none })[1]).toEqual({ _tag: "Done" })
      const cleared = after(ended, [
        ...Array.from(ended.addresses, ([address]) => ({ _tag: "Clear", address } as const)),
        { _tag: "Sweep", place: 0, resultPlace: 0, revision: ended.revision }
      ])
      const { early, finished, holders, holds, keys, parts, recent, requests, results, unfinished } = cleared
      const maps = [early, finished, holders, holds, keys, parts, recent, requests, results, unfinished]
      expect([totalBytes(cleared), ...maps.map(({ size }) => size)].filter((size) => size !== 0)).toEqual([])
    }
  })
})
