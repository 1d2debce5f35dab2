/** In Effect 4 the id of a fiber is a number. */

export const none = undefined

export const make = (id: number) => id
