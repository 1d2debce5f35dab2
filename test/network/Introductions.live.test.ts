/**
 * The information that nodes exchange when they connect over TCP: after restarts, and with invalid
 * messages.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Codec from "../../src/network/Codec.js"
import { maxDeclarationLength } from "../../src/network/internal/channels/declarations.js"
import { frame, headerBytes } from "../../src/network/internal/tcp/frame.js"
import { logged } from "./logged.js"
import { a, b, freePort, serviceOf, tcp, text, until } from "./support.js"
import { impostor, listener, messages, naming, quick, said } from "./tcpSupport.js"

const ended = new Uint8Array(headerBytes) // an empty frame ends the connection

describe("layerTcp introductions", () => {
  it.live("the messages of a peer that restarts with another Schema are read, and its declaration is kept while it is away", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const got: Array<unknown> = []
      const here = yield* serviceOf(tcp(a, ports, quick))
      const codec = Codec.fromSchema(Schema.Struct({ n: Schema.Int, to: Schema.String }))
      const own = yield* here.join({ node: a, codec, receive: (_from, message) => got.push(message) })
      const lifetime = <A>(schema: Schema.Codec<A>, message: A) =>
        Effect.gen(function*() {
          const life = yield* Scope.make()
          const there = yield* Scope.provide(serviceOf(tcp(b, ports, quick)), life)
          const said = got.length
          const one = { node: b, codec: Codec.fromSchema(schema), receive: () => {} }
          const endpoint = yield* Scope.provide(there.join(one), life)
          yield* until(() => endpoint.reachable(a))
          endpoint.send(a, message)
          yield* until(() => got.length > said)
          yield* Scope.close(life, Exit.void)
          yield* until(() => !own.reachable(b))
          return own.peer!(b)?.declaration
        })
      const first = yield* lifetime(Schema.Struct({ to: Schema.String, n: Schema.Int }), { to: "x", n: 1 })
      const second = yield* lifetime(Schema.Struct({ n: Schema.Int, to: Schema.String, at: Schema.Int }), {
        n: 2,
        to: "y",
        at: 5
      })
      assert.deepStrictEqual(got, [{ n: 1, to: "x" }, { n: 2, to: "y" }])
      assert.isTrue(first !== undefined && second !== undefined && first !== second)
    }))

  it.live("a Schema that is too long to be sent is compared as a whole", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const options = { ...quick, limits: { maxFrameBytes: 2_000 } }
      const struct = (field: string) =>
        Codec.fromSchema(Schema.Struct({ [field.repeat(1_000)]: Schema.Int, n: Schema.Int }) as Schema.Codec<object>)
      const lines: Array<string> = []
      const got: Array<string> = []
      const here = yield* serviceOf(tcp(a, ports, options))
      const there = yield* Effect.provide(serviceOf(tcp(b, ports, options)), logged(lines))
      const ends = yield* Effect.forEach(["same", "other"], (channel) =>
        Effect.gen(function*() {
          yield* there.join({ node: b, channel, codec: struct("x"), receive: () => got.push(channel) })
          const codec = struct(channel === "same" ? "x" : "y")
          return yield* here.join({ node: a, channel, codec, receive: () => {} })
        }))
      yield* until(() => ends.every((endpoint) => endpoint.reachable(b)))
      ends[1]!.send(b, { ["y".repeat(1_000)]: 1, n: 1 })
      ends[0]!.send(b, { ["x".repeat(1_000)]: 1, n: 1 })
      yield* until(() => got.length === 1)
      assert.deepStrictEqual(got, ["same"])
      assert.strictEqual((yield* there.stats).dropped.incompatible, 1)
      assert.deepStrictEqual(lines, [
        `WARN a incompatible: network: incompatible (channel "other": the Schemas differ, and the sender's is too long to be compared by its fields)`
      ])
    }))

  const named = (id: number, name: string, declaration: string, ...rest: ReadonlyArray<number>): Uint8Array => {
    const writer = new Codec.Writer()
    writer.varint(0)
    writer.varint(id)
    writer.string(name)
    writer.string(declaration)
    writer.raw(Uint8Array.from(rest))
    return writer.finish()
  }
  const sized = (...bodies: ReadonlyArray<Uint8Array>): Uint8Array => {
    const writer = new Codec.Writer()
    for (const body of bodies) {
      writer.u32(body.length)
      writer.raw(body)
    }
    return frame(writer.finish())
  }
  const malformed: Record<string, readonly [sentence: string, Uint8Array]> = {
    "a channel that says nothing of itself": ["the frame ends early", sized(naming.subarray(0, -1))],
    "a channel that takes the number of another": [
      "a channel number that is not the next one",
      sized(named(1, "m", ""), named(1, "n", ""))
    ],
    "more channels than the limit": [
      "a channel number that is not the next one",
      sized(...Array.from({ length: 257 }, (_, i) => named(i + 1, `m${i}`, "")))
    ],
    "bytes behind the declaration": ["a channel name whose length is wrong", sized(named(1, "m", "", 7))],
    "a declaration beyond the limit": [
      "a declaration that is too long",
      sized(named(1, "m", "x".repeat(maxDeclarationLength + 1)))
    ]
  }
  for (const [name, [sentence, bytes]] of Object.entries(malformed)) {
    it.live(`${name} closes the connection and nothing else`, () =>
      Effect.gen(function*() {
        const lines: Array<string> = []
        const { network, port } = yield* Effect.provide(listener(), logged(lines))
        yield* impostor(port, bytes)
        const { connections, dropped } = yield* network.stats
        assert.deepStrictEqual({ connections, dropped }, { connections: 0, dropped: { malformed: 1 } })
        assert.include(lines[0], sentence)
      }))
  }

  const nonsense: Record<string, string> = {
    "no JSON": "{",
    "another JSON": "[1]",
    "a description that was edited": `{"synod":"schema/1","fingerprint":"0","type":{"kind":"string"},"definitions":[]}`,
    "nesting without end": "[".repeat(200_000),
    "a chain of parts that would take minutes to compare":
      `{"synod":"schema/2","fingerprint":"0","type":0,"definitions":[${
        Array.from({ length: 15_000 }, (_, i) => `["option",${i + 1}]`).join()
      }]}`,
    "a type that is nested too deep": `{"type":${`{"kind":"padded","of":`.repeat(9_000)}1${"}".repeat(9_001)}`
  }
  for (const [name, declaration] of Object.entries(nonsense)) {
    it.live(`a declaration that is ${name} makes the node refuse this channel only`, () =>
      Effect.gen(function*() {
        const lines: Array<string> = []
        const { network, port } = yield* Effect.provide(listener(), logged(lines))
        const got: Array<string> = []
        const receive = (_from: string, message: string) => got.push(message)
        for (const channel of ["m", "n"]) yield* network.join({ node: b, channel, codec: text, receive })
        const other = said("heard")
        other[0] = 2
        yield* impostor(
          port,
          sized(named(1, "m", declaration), named(2, "n", "")),
          messages(said("lost"), other),
          ended
        )
        assert.deepStrictEqual(got, ["heard"])
        assert.deepStrictEqual((yield* network.stats).dropped, { incompatible: 1, malformed: 1 })
        assert.match(lines[0]!, /^WARN a incompatible: network: incompatible \(channel "m": /)
        assert.isBelow(lines[0]!.length, 1_100)
      }))
  }
})
