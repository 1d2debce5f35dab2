/** The check for supported versions of Effect, whose internals the dispatcher of actors uses. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import {
  fiberParts,
  generatorParts,
  installCommand,
  programParts,
  supportedRange
} from "../../src/fibers/effectParts.js"
import { assertInstalled, assertSupported } from "../../src/fibers/effectVersion.js"

const manifest = JSON.parse(readFileSync(new URL("../../package.json", import.meta.url), "utf8"))

/** Returns a running fiber without one of its parts. */
const fiberWithout = (part: string): Effect.Effect<object> =>
  Effect.withFiber((fiber) =>
    Effect.succeed(
      new Proxy(fiber, { has: (target, name) => name !== part && name in target })
    )
  )

describe("the supported versions of Effect", () => {
  it("are those in package.json", () => {
    expect(manifest.peerDependencies.effect).toBe(supportedRange)
  })

  it("include the installed version", () => {
    expect(assertInstalled).not.toThrow()
  })

  it.effect("exclude a version whose fibers lack a private part; the error names the part and what to install", () =>
    Effect.gen(function*() {
      expect(Object.keys(fiberParts)).not.toEqual([])
      for (const part of Object.keys(fiberParts)) {
        const fiber = yield* fiberWithout(part)
        const refuse = () => assertSupported(fiber, [])
        expect(refuse).toThrow(`lacks ${part}`)
        expect(refuse).toThrow(installCommand)
      }
    }))

  it.effect("exclude a version whose programs have another structure", () =>
    Effect.gen(function*() {
      const fiber = yield* fiberWithout("")
      for (const part of Object.keys(programParts)) {
        expect(() => assertSupported(fiber, [{ _op: "Async" }])).toThrow(new RegExp(`lacks .*${part}`))
      }
      for (const part of Object.keys(generatorParts)) {
        expect(() => assertSupported(fiber, [], {})).toThrow(new RegExp(`lacks .*${part}`))
      }
    }))
})
