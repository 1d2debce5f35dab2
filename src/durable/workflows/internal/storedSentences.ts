/** Reads the reasons that releases up to 0.9.0 have stored only as sentences. These copies of the sentences must never change. */

type Reason = { readonly kind: "divergence" | "misfit" | "other"; readonly key?: string | undefined }

/** Returns why a blocked execution is blocked. */
export const blockReasonOf = (
  { blockReason, detail }: { blockReason?: Reason | undefined; detail: string }
): Reason => {
  if (blockReason !== undefined) return blockReason
  if (detail.startsWith("its history has the ")) return { kind: "divergence" }
  const name = /^the result of the deferred ("(?:[^"\\]|\\.)*") does not fit/.exec(detail)?.[1]
  return name === undefined ? { kind: "other" } : { kind: "misfit", key: `deferred ${JSON.parse(name)}` }
}

/** True if an activity keeps failing. Any other trouble is a defect. */
export const isOfRetries = ({ isRetry, text }: { isRetry?: boolean | undefined; text: string }): boolean =>
  isRetry ?? text.includes(" keeps failing: ")

/** True for the cause of a dead letter of `Start` that its execution has refused. */
export const isOfRefusedStart = (cause: string): boolean => cause.startsWith("a start was refused, because ")
