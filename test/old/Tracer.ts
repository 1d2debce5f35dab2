import * as Tracer from "effect/Tracer"

export * from "effect/Tracer"

/**
 * Takes a tracer of Effect 3. Effect 4 gives `context` an instruction instead of a function. A `context` that calls it
 * throws at every instruction, also at those that handle this error, so the fiber never ends.
 */
export const make = (tracer) =>
  Tracer.make({
    span: ({ annotations, kind, links, name, parent, startTime }) =>
      Object.assign(tracer.span(name, parent, annotations, links, startTime, kind), { annotations }),
    context: (instruction, fiber) => tracer.context(() => instruction["~effect/Effect/evaluate"](fiber), fiber)
  })
