/** Random bytes for all parts of the TCP network that read messages. */
import { assert, it } from "@effect/vitest"
import { scaled } from "../scale.js"
import { fuzz } from "./fuzz.js"

// SYNOD_SCALE=250 npx vitest run test/network/Fuzz.test.ts
const count = scaled(4_000)

it(
  "the frame parser, the handshake and a session handle any bytes as documented",
  { timeout: 3_600_000 },
  () => {
    const verdicts = fuzz(1, 0, count)
    assert.strictEqual([...verdicts.values()].reduce((sum, n) => sum + n, 0), count)
    // the inputs reach every part: each of these results occurs
    for (
      const verdict of ["waits", "refused", "malformed", "oversized", "corrupted", "undecodable", "delivered"] as const
    ) {
      assert.isAbove(verdicts.get(verdict) ?? 0, 0, verdict)
    }
    if (count > 4_000) process.stdout.write(`${JSON.stringify(Object.fromEntries(verdicts))}\n`)
  }
)
