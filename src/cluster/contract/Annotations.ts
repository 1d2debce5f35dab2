/** What the Schemas of the HTTP API say about themselves: limits, messages and statuses. */
import * as Schema from "effect/Schema"

/** The strings that `is` accepts. `maxLength` is only for the OpenAPI page. */
export const text = (
  is: (text: string) => boolean,
  message: (text: string) => string,
  maxLength: number
): Schema.Codec<string> =>
  Schema.String.check(
    Schema.makeFilter((text: string) => is(text) || message(text), { toJsonSchema: () => [{ maxLength }, true] })
  )

/** The annotations of a body that has a status of its own. */
export const status = (httpApiStatus: number, description: string) => ({ httpApiStatus, description })

/** Returns the status of a body. */
export const statusOf = (self: Schema.Top): number => Number(Schema.resolveAnnotations(self)?.["httpApiStatus"] ?? 200)
