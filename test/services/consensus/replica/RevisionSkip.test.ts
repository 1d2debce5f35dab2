import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { make, Restore } from "../../../../src/services/consensus/internal/replica/revisionSkip.js"
import { logged } from "../../../network/logged.js"
import { adjust } from "../../../virtualTime.js"

it.scoped("a leader whose clock is behind its backup warns once", () =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    yield* make({ isLeader: () => true, state: () => ({ machine: { revision: 5 } }) }, () => true).pipe(
      Effect.provideService(Restore, { revision: () => 5, onSkip: () => {} }),
      Effect.provide(logged(lines))
    )
    yield* adjust(200)
    expect(lines).toEqual([expect.stringContaining("is behind the backup")])
  }))
