/**
 * Effect computes the id of a workflow with `crypto.subtle.digest`, which ends in another thread. On a busy machine, minutes of
 * virtual time pass meanwhile.
 */
import { createHash } from "node:crypto"
import { afterAll, beforeAll, vi } from "vitest"

/** Makes those digests synchronous for the tests of a file. */
export const promptDigests = (): void => {
  let spy: { mockRestore: () => void }
  beforeAll(() => {
    spy = vi.spyOn(crypto.subtle, "digest").mockImplementation(async (algorithm, data) =>
      Uint8Array.from(createHash(String(algorithm).replace("-", "")).update(data as Uint8Array).digest()).buffer
    )
  })
  afterAll(() => spy.mockRestore())
}
