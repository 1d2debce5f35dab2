/** The agent: its instructions, its tool, and its answer as a Stream of messages for the room. */
import { Effect, Schema, Stream } from "effect"
import { LanguageModel, type Prompt, type Response, Tool, Toolkit } from "effect/ai"
import { inspect } from "node:util"
import { Asked, Began, Email, Ended, type Line, Token } from "./shared.ts"

const instructions = "You assist a group in a shared chat. Each post begins with the name of its author. " +
  "Answer briefly, in plain text without Markdown. Call at most one tool at a time."

const SendEmail = Tool.make("send_email", {
  description: "Sends an email, once somebody in the chat has approved it.",
  parameters: Email,
  success: Schema.String
})
const toolkit = Toolkit.make(SendEmail)

/** Call your mail service here. All attempts get the same `key`, so pass it on as an idempotency key. */
export const sendEmail = (email: Email, key: string) => Effect.log("pretending to send an email", { ...email, key })

/**
 * `Began`, the tokens, and then `Ended` or `Asked`. The Stream fails if the model reports an error, breaks off or falls
 * silent. The log has each such failure, and no page sees it.
 */
export const answer = (lines: ReadonlyArray<Line>) => {
  const reply = LanguageModel.streamText({
    prompt: [{ role: "system", content: instructions }, ...lines.flatMap(promptOf)],
    toolkit,
    disableToolCallResolution: true // the room runs the tool, after an approval
  }).pipe(
    Stream.timeout("1 minute"),
    Stream.flatMap(messagesOf),
    // a connection that closes early may look like the regular end of a Stream
    Stream.concat(Stream.fail(new Error("the model has not finished its answer"))),
    Stream.takeUntil((message) => message._tag !== "Token"),
    // Synod's own warning leaves out failures that follow each other closely
    Stream.tapError((error) => Effect.logError(`an answer has failed: ${error.message}`))
  )
  return Stream.concat(Stream.make(new Began()), reply)
}

type Part = Response.StreamPart<typeof toolkit.tools, "opaque">

const messagesOf = (part: Part): Stream.Stream<Token | Asked | Ended, Error> => {
  if (part.type === "text-delta") return Stream.make(new Token({ text: part.delta }))
  if (part.type === "error") return Stream.fail(new Error(`the provider reports ${inspect(part.error)}`))
  if (part.type === "tool-call") {
    const { id, metadata } = part
    const checked = Schema.decodeUnknownEffect(Email)(part.params)
    return Stream.fromEffect(Effect.map(checked, (email) => new Asked({ call: { id, metadata, email } })))
  }
  if (part.type !== "finish" || part.reason === "error" || part.reason === "unknown") return Stream.empty
  return Stream.make(new Ended({ end: part.reason === "stop" ? "complete" : "cut" }))
}

const promptOf = (line: Line): Array<Prompt.MessageEncoded> => {
  if (line._tag === "Erased") return [{ role: "user", content: "(This message was erased.)" }]
  if (line._tag === "Post") return [{ role: "user", content: `${line.user}: ${line.text}` }]
  if (line._tag === "Answer") return line.text === "" ? [] : [{ role: "assistant", content: line.text }]
  const { email, id, metadata } = line.call
  const call = { id, name: SendEmail.name }
  return [
    { role: "assistant", content: [{ ...call, type: "tool-call", params: email, options: metadata }] },
    { role: "tool", content: [{ ...call, type: "tool-result", result: line.outcome, isFailure: false }] }
  ]
}
