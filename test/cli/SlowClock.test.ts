import { expect, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { fill } from "synod/cli/internal/actors/fill"

it.effect("a restore is refused before it writes if the clock is behind the backup", () =>
  Effect.gen(function*() {
    const summary = { partitions: 0, manifest: { takenAt: 3_600_000, services: [] } }
    const { message } = yield* Effect.flip(fill({ store: { _tag: "Postgres" } }, Stream.empty, summary))
    expect(message).toContain("clock of this machine is behind the backup")
  }))
