/** Runs the functions in a Schema for the parser of the lowered tree. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Source from "effect/SchemaAST"
import * as SchemaGetter from "effect/SchemaGetter"
import * as SchemaIssue from "effect/SchemaIssue"
import * as SchemaParser from "effect/SchemaParser"
import { decoderOf, encoderOf, refusal } from "./parser.js"
import * as Tree from "./SchemaTree.js"

export type Getter = SchemaGetter.Getter<unknown, unknown, unknown>

/** An Effect that needs a service fails here. */
const run = <A>(effect: Effect.Effect<A, unknown, unknown>): Exit.Exit<A, unknown> =>
  Effect.runSyncExit(effect as Effect.Effect<A, unknown>)

/** The result of a getter for a field that may be absent. A failure leaves the field out. */
export const optionally = (getter: Getter) => (input: Option.Option<unknown>): Option.Option<unknown> => {
  const exit = run(SchemaGetter.run(getter, input, {}))
  return Exit.isSuccess(exit) ? exit.value : Option.none()
}

export const parseOf = (getter: Getter): Tree.Parse => {
  if (getter._tag === "Passthrough") return Result.succeed
  if (getter._tag === "Transform") return (input) => Result.succeed(getter.transform(input))
  const get = optionally(getter)
  return (input) => Option.match(get(Option.some(input)), { onNone: () => refusal, onSome: Result.succeed })
}

/** The getters of a link that is no middleware. */
export const gettersOf = ({ transformation }: Source.Link): { readonly decode: Getter; readonly encode: Getter } =>
  transformation as { readonly decode: Getter; readonly encode: Getter }

export const transformationOf = (link: Source.Link): Tree.FinalTransformation =>
  new Tree.FinalTransformation(parseOf(gettersOf(link).decode), parseOf(gettersOf(link).encode))

type Parsers = readonly [decode: Tree.Declaration["decodeUnknown"], encode: Tree.Declaration["encodeUnknown"]]

const known = new WeakMap<object, Parsers>()

/** The parsers of a declaration. The codec compares them by their identity. */
export const parsersOf = (ast: Source.Declaration): Parsers => {
  const by = (parserOf: typeof decoderOf) => (...parameters: ReadonlyArray<Tree.Node>): Tree.Parse => {
    const own = new Source.Declaration(parameters.map((parameter) => declared(parserOf(parameter))), ast.run)
    const parse = SchemaParser.decodeUnknownEffect(Schema.make<Schema.Codec<unknown>>(own))
    return (input) => {
      const exit = run(parse(input))
      if (Exit.isSuccess(exit)) return Result.succeed(exit.value)
      if (Cause.hasDies(exit.cause)) throw Cause.squash(exit.cause)
      return refusal
    }
  }
  const parsers = known.get(ast.run) ?? [by(decoderOf), by(encoderOf)]
  known.set(ast.run, parsers)
  return parsers
}

const declared = (parse: Tree.Parse): Source.AST =>
  Schema.declareConstructor<unknown>()([], () => (input, ast) => {
    const output = parse(input)
    return Result.isSuccess(output) ? Exit.succeed(output.success) : Exit.fail(new SchemaIssue.InvalidType(ast))
  }).ast
