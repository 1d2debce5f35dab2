import * as Data from "effect/Data"

/** Invalid input or usage. Its message is one line that names the option, or the file and line. */
export class BadInput extends Data.TaggedError("BadInput")<{ readonly message: string }> {}
