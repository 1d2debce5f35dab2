/** The stores of a system: everything to which its vectors and labels refer by number. */
import type { Vocabulary } from "../../../../core/Protocol.js"
import type { Event } from "../../../model/Event.js"
import type { Envelope } from "../../../model/SystemModel.js"
import type { Interner } from "./Interner.js"
import type { Labels } from "./Labels.js"
import type { Moves } from "./Moves.js"
import type { Store } from "./Space.js"
import type { Successor } from "./Successor.js"

export const storesOf = <P extends Vocabulary, H>(
  moves: Moves<P, H>,
  { channels, conditions }: Successor<P, H>,
  labels: Labels<P>
): ReadonlyArray<Store> => {
  const envelopes: Store = {
    values: moves.envelopes.values,
    intern: (value) => moves.envelope(value as Envelope<P["message"]>)
  }
  const events: Store = {
    values: labels.events,
    // labels know an envelope by its object
    intern: (value) => {
      const event = value as Event<P>
      return labels.of(
        "envelope" in event ? { ...event, envelope: moves.envelopes.values[moves.envelope(event.envelope)]! } : event
      )
    }
  }
  const others = [
    ...moves.nodes.map(({ locals }) => locals),
    ...moves.clients.map(({ locals }) => locals),
    moves.stories.histories,
    conditions,
    channels.queues
  ]
  // each store gets back the values that it had
  return [envelopes, events, ...others.map((store): Store => store as Interner<unknown>)]
}
