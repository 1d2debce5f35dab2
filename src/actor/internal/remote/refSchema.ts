/** The Schema of refs inside messages. */
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as Codec from "../../../network/Codec.js"
import { type ActorRef, TypeId } from "../types.js"
import { refCodec } from "./addressCodec.js"

export const RefFromSelf = Schema.declare(
  (u): u is ActorRef<never> => Predicate.hasProperty(u, TypeId),
  { identifier: "ActorRef", [Codec.AnnotationId]: refCodec }
)
