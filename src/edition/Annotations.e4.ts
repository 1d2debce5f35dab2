import * as Schema from "effect/Schema"

export interface Texts {
  readonly title?: string
  readonly description?: string
}

export const describe = <S extends Schema.Top>(self: S, texts: Texts): S => self.annotate({ ...texts }) as S

export const withMessage = <S extends Schema.Top>(self: S, message: string): S => self.annotate({ message }) as S

/** A message of Effect 4 cannot show the input. */
export const says = withMessage

export const withOnlyMessage = withMessage

export const text = (
  is: (text: string) => boolean,
  message: (text: string) => string,
  _maxLength: number
): Schema.Codec<string> => Schema.String.check(Schema.makeFilter((text: string) => is(text) || message(text)))

export const status = (httpApiStatus: number, description: string) => ({ httpApiStatus, description })

export const statusOf = (self: Schema.Top): number => Number(Schema.resolveAnnotations(self)?.["httpApiStatus"] ?? 200)
