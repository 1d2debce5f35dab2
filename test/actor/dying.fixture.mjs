// An actor whose thread dies while messages wait on it.
import * as Effect from "effect/Effect"
import process from "node:process"
import * as Actor from "../../build/src/actor/Actor.js"
import * as ActorRef from "../../build/src/actor/ActorRef.js"
import * as ActorThread from "../../build/src/actor/ActorThread.js"

export const [Keep, Split, Part, Die] = ["Keep", "Split", "Part", "Die"].map((tag) => Actor.Message(tag))

export const Dying = ActorThread.make(
  import.meta.url,
  Actor.make("dying", { messages: [Keep, Split], private: [Part, Die], initial: () => 0 }).on((self) => ({
    Keep: (state, keep) => Effect.as(self.stash(keep), state),
    Split: (state) => Effect.as(Effect.forEach([Part, Die, Part, Part], (Own) => ActorRef.tell(self.ref, new Own())), state),
    Part: (state) => state,
    Die: () => process.exit(1)
  }))
)
