/** What the Schemas of the HTTP API say about themselves: descriptions, messages and statuses. */
import * as Schema from "effect/Schema"

export interface Texts {
  readonly title?: string
  readonly description?: string
}

/** Describes a Schema or an optional field. */
export const describe = <S extends Schema.Top>(self: S, texts: Texts): S => self.annotate({ ...texts }) as S

/** Replaces the error message of the last check of a Schema. */
export const withMessage = <S extends Schema.Top>(self: S, message: string): S => self.annotate({ message }) as S

/** A message of Effect 4 cannot show the input. */
export const says = withMessage

/** Replaces the error messages of a union and of all its members. */
export const withOnlyMessage = withMessage

/** The strings that `is` accepts. `maxLength` is only for the OpenAPI page. */
export const text = (
  is: (text: string) => boolean,
  message: (text: string) => string,
  _maxLength: number
): Schema.Codec<string> => Schema.String.check(Schema.makeFilter((text: string) => is(text) || message(text)))

/** The annotations of a body that has a status of its own. */
export const status = (httpApiStatus: number, description: string) => ({ httpApiStatus, description })

/** Returns the status of a body. */
export const statusOf = (self: Schema.Top): number => Number(Schema.resolveAnnotations(self)?.["httpApiStatus"] ?? 200)
