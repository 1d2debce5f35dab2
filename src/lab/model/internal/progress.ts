import { isLiveness, type Property } from "../Property.js"

/** Whether a claim of a model says that something must happen. */
export const asksProgress = <S, R>({ properties }: { readonly properties: ReadonlyArray<Property<S, R>> }): boolean =>
  properties.some((property) => property.kind === "noDeadlock" || isLiveness(property))
