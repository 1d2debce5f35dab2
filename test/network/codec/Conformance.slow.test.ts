/** Conforming gives a value the form that it has after encoding and decoding, and visits only what has changed. */
import { describe, expect, it } from "@effect/vitest"
import * as Hash from "effect/Hash"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Schema from "effect/Schema"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Prng from "synod/core/Prng"
import * as Codec from "synod/network/Codec"
import { conform, misfitIn } from "../../../src/network/codec/conformance/conformance.js"
import { Misfit, nothing, Walk } from "../../../src/network/codec/conformance/Walk.js"
import { scaled, sized } from "../../scale.js"
import { keys, kindOf, observed } from "./values.js"

const reloaded = <A>(codec: Codec.Codec<A>, value: A): A =>
  codec.decode(new Codec.Reader(Codec.encodeSync(codec, value)).stored())

const attempt = <A>(run: () => A): { value: A } | { misfit: string } => {
  try {
    return { value: run() }
  } catch (error) {
    if (error instanceof Misfit) return { misfit: error.message }
    throw error
  }
}

describe("conformance", () => {
  it("law: a value that conforms is the same after encoding and decoding, whatever it shares", () => {
    const tally = { value: 0, misfit: 0 }
    for (let seed = 0; seed < scaled(40, 150); seed++) {
      const random = Prng.make(seed)
      const { next, schema } = kindOf(random, 1 + seed % 3)
      const codec = Codec.fromSchema(schema)
      let before: unknown = nothing
      for (let step = 0; step < 12; step++) {
        const about = `seed ${seed}, step ${step}: ${String(schema.ast)}`
        let isSpoiled = false
        const given = next(before === nothing ? undefined : before, (valid) => {
          if (random.below(12) > 0) return valid
          isSpoiled = true
          return [undefined, "text", 5, () => 1, {}][random.below(5)]
        })
        const shared = attempt(() => conform(codec, given, before, new Walk("state")))
        const whole = attempt(() => conform(codec, given, nothing, new Walk("state")))
        expect(observed(shared), about).toEqual(observed(whole))
        if ("misfit" in shared) {
          expect(isSpoiled || /Box/.test(shared.misfit), `${about}: ${shared.misfit}`).toBe(true)
          tally.misfit++
          continue
        }
        tally.value++
        expect(observed(shared.value), about).toEqual(observed(reloaded(codec, shared.value)))
        if (!isSpoiled) expect(observed(shared.value), about).toEqual(observed(reloaded(codec, given)))
        before = shared.value
      }
    }
    expect(tally.value).toBeGreaterThan(sized(290, 1_100))
    expect(tally.misfit).toBeGreaterThan(sized(18, 70))
  })

  it("keys with the same hash keep their order", () => {
    const colliding = keys.slice(0, 3)
    expect(new Set(colliding.map(Hash.string)).size).toBe(1)
    const all = HashSet.fromIterable(colliding)
    expect([...reloaded(Codec.fromSchema(Schema.HashSet(Schema.String)), all)]).toEqual([...all])
  })

  it("law: the work follows the change, and not the size", () => {
    let visits = 0
    const Counted = Schema.Number.check(Schema.makeFilter(() => ++visits > 0))
    const Item = Schema.Struct({ count: Counted })
    const entries = Array.from({ length: 2_000 }, (_, i) => [`k${i}`, { count: i }] as const)
    const one = { count: -1 }
    const visitsOf = <A>(codec: Codec.Codec<A>, before: A, change: (before: A) => A): number => {
      visits = 0
      conform(codec, change(before), before, new Walk("state", () => {}))
      return visits
    }
    const [items, list] = [Codec.fromSchema(Schema.NullOr(Schema.Array(Item))), entries.map(([, item]) => item)]
    expect([
      visitsOf(items, list, () => [one, ...list]),
      visitsOf(items, list, () => [...list.slice(1), one]),
      visitsOf(items, list, () => [one, ...list.slice(500)]),
      visitsOf(
        Codec.fromSchema(Schema.ReadonlyMap(Schema.String, Item)),
        new Map(entries),
        (all) => new Map(all).set("k7", one)
      ),
      visitsOf(Codec.fromSchema(Schema.Record(Schema.String, Item)), Object.fromEntries(entries), (all) => ({
        ...all,
        k7: one
      })),
      visitsOf(
        Codec.fromSchema(Schema.HashMap(Schema.String, Item)),
        HashMap.fromIterable(entries),
        HashMap.set("k7", one)
      ),
      visitsOf(Codec.persistentMap(Codec.fromSchema(Item)), PersistentMap.from(entries), (all) => all.set("k7", one))
    ]).toEqual([1, 1, 1, 1, 1, 1, 1])
  })

  it("a change of a HashMap is found without an iteration", () => {
    const before = HashMap.fromIterable(Array.from({ length: 500 }, (_, i) => [`k${i}`, i] as const))
    const after = Object.assign(HashMap.set(before, "new", "text" as never), { [Symbol.iterator]: undefined })
    const codec = Codec.fromSchema(Schema.HashMap(Schema.String, Schema.Number))
    expect(misfitIn(codec, after, before)).toBe("state.new: expected a number, found a string")
  })

  it("a misfit has its path, through combined codecs, maps and codecs that were written by hand", () => {
    const byHand: Codec.Codec<string> = { encode: (text, writer) => writer.string(text), decode: (r) => r.string() }
    const accounts = Codec.persistentMap(Codec.fromSchema(Schema.Struct({ tags: Schema.Array(Schema.String) })))
    const codec = Codec.combine(
      [byHand, accounts],
      (bank: { name: string; accounts: PersistentMap<{ readonly tags: ReadonlyArray<string> }> }) => [
        bank.name,
        bank.accounts
      ],
      (name, accounts) => ({ name, accounts })
    )
    const spoiled = PersistentMap.from([["ada l.", { tags: ["a", undefined as never] }]])
    expect(misfitIn(codec, { name: "", accounts: spoiled }, nothing))
      .toBe(`state["ada l."].tags[1]: expected a string, found undefined`)
    expect(misfitIn(codec, { name: undefined as never, accounts: PersistentMap.empty<never>() }, nothing))
      .toMatch(/^state: TypeError/)
  })

  it("a codec that belongs to no machine refuses to encode what breaks a filter in a union or a collection", () => {
    expect(() => Codec.encodeSync(Codec.fromSchema(Schema.NullOr(Schema.Natural)), -1)).toThrow(Codec.CodecError)
    expect(() => Codec.encodeSync(Codec.fromSchema(Schema.HashSet(Schema.Natural)), HashSet.make(-1)))
      .toThrow(Codec.CodecError)
  })
})
