/** The error for a check that cannot be made because of the model or the options. */

/**
 * A check cannot be made. `place` names the part of the model or the option that causes it. `reason` is one of:
 *
 * - `invalid`: the model contradicts itself. For example, an action names an unknown variable.
 * - `impure`: a function of the model returns different results for the same arguments, or changes its arguments.
 * - `unsound`: the verdict would be meaningless with this combination of options and properties.
 * - `unsupported`: this combination of options and properties cannot be run.
 * - `limit`: a limit is not valid, or the model exceeds what the checker supports.
 *
 * @since 0.1.0
 * @category errors
 */
export class Refusal extends Error {
  readonly _tag = "Refusal"

  constructor(
    readonly reason: "invalid" | "impure" | "unsound" | "unsupported" | "limit",
    readonly place: string,
    message: string,
    options?: ErrorOptions
  ) {
    super(message, options)
  }
}
