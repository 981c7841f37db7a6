package v1alpha1

// EventAccessWithoutUser was the reason of an event.
//
// Deprecated: The operator no longer emits it, because a principal whose User does not exist cannot log in.
const EventAccessWithoutUser = "AccessWithoutUser"
