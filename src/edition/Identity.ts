/** Makes `Equal` and `Hash` treat the instances of a class by identity, as Effect 3 does anyway. */
export const compareByIdentity = (_prototype: object): void => {}
