/** What the Schemas of the HTTP API say about themselves: descriptions, messages and statuses. */
import * as HttpApiSchema from "@effect/platform/HttpApiSchema"
import * as Schema from "effect/Schema"

export interface Texts {
  readonly title?: string
  readonly description?: string
}

/** Describes a Schema or an optional field. */
export const describe = <S extends object>(self: S, texts: Texts): S =>
  (self as { readonly annotations: (texts: Texts) => S }).annotations(texts)

/**
 * Gives a Schema an error message of one sentence, instead of those of its inner Schemas. The message shows the input as
 * the client sent it, because a number might be rounded.
 */
export const says = <S extends Schema.Schema.AnyNoContext>(self: S, expected: string): S =>
  self.annotations({
    message: ({ actual }) => ({ message: `${expected}, got ${JSON.stringify(actual)}`, override: true })
  }) as S

/** Replaces the error message of the last check of a Schema. */
export const withMessage = <S extends Schema.Schema.AnyNoContext>(self: S, message: string): S =>
  self.annotations({ message: () => message }) as S

/** Replaces the error messages of a union and of all its members. */
export const withOnlyMessage = <S extends Schema.Schema.AnyNoContext>(self: S, message: string): S =>
  self.annotations({ message: () => ({ message, override: true }) }) as S

/** The strings that `is` accepts. `maxLength` is only for the OpenAPI page. */
export const text = (
  is: (text: string) => boolean,
  message: (text: string) => string,
  maxLength: number
): Schema.Schema<string> =>
  Schema.String.pipe(Schema.filter((text): boolean => is(text), {
    jsonSchema: { minLength: 1, maxLength },
    message: ({ actual }) => message(String(actual))
  }))

/** The annotations of a body that has a status of its own. */
export const status = <A>(status: number, description: string): Schema.Annotations.Schema<A> =>
  HttpApiSchema.annotations<A>({ status, description })

/** Returns the status of a body. */
export const statusOf = (self: Schema.Schema.AnyNoContext): number => HttpApiSchema.getStatus(self.ast, 200)
